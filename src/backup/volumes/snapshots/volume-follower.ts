/** Keeps the archive's copy of one volume up to date, one scan at a time. */
import { messageOf, OperationError } from '../../../base/errors.ts';
import type { VolumeCheck } from '../../archive/format.ts';
import type { VolumeFiles, Volumes } from '../files/volume-files.ts';
import { LargeFiles } from './large-files.ts';
import type { Snapshot } from './snapshot-format.ts';
import { listSnapshots } from './snapshots.ts';
import {
  previousOf,
  storeLive,
  writeUnlessRestored,
  type SnapshotRequest,
  type TakenSnapshot,
} from './take-snapshot.ts';

export interface Round {
  /** `changes` writes a snapshot only if something has changed, and trusts the last one. The others always write one. */
  readonly kind: 'changes' | 'full' | 'repair';
  readonly staysOpen: boolean;
}

export interface FollowerDependencies extends Omit<SnapshotRequest, 'progress' | 'repairs'> {
  readonly volumes: Volumes;
  /** What is known from before this process. */
  readonly checked: VolumeCheck | undefined;
  /** Is called after each round that has reached its end. */
  readonly onChecked: (isWritten: boolean) => void;
}

/** A volume with unreadable files is opened again after this many ms, because another user may be able to read them. */
const REOPEN_AFTER = 300_000;

export class VolumeFollower {
  readonly #deps: FollowerDependencies;
  readonly #request: SnapshotRequest;
  #files: VolumeFiles | undefined;
  #large: LargeFiles | undefined;
  #reopenedAt = -Infinity;
  #queue: Promise<unknown> = Promise.resolve();
  /** The snapshot that the next one builds on. */
  previous: Snapshot | undefined;
  checked: VolumeCheck | undefined;
  /** When the last round without a problem began. `checked` is earlier while a large file is being stored. */
  scannedAt: number | undefined;
  names = 0;
  /** It is set while a round is running. */
  activity: { readonly at: number; readonly text: string } | undefined;

  constructor(deps: FollowerDependencies) {
    const progress = (text: string): void => void (this.activity &&= { at: deps.now(), text });
    [this.#deps, this.#request, this.checked] = [deps, { ...deps, progress }, deps.checked];
  }

  get hasNews(): boolean {
    return this.#large?.hasNews === true;
  }

  /** Records that nothing can have written to the volume since the last round. */
  confirm(until: number): void {
    if (this.checked !== undefined) [this.checked, this.scannedAt] = [{ ...this.checked, until }, until];
  }

  /** Returns the chunks that were used before this call, once all others are in a snapshot or of no use any more. */
  async unnamedChunks(): Promise<string[]> {
    const chunks = this.#large?.chunks ?? [];
    await this.#queue;
    return chunks;
  }

  /** It begins after the rounds that were requested before it. */
  take(round: Round): Promise<TakenSnapshot> {
    return this.#queued(async () => {
      const { volume, now } = this.#deps;
      this.activity = { at: now(), text: `a snapshot of ${volume} is starting` };
      try {
        const taken = await this.#takeOrReopen(round);
        if (!round.staysOpen) await this.#close();
        return taken;
      } catch (error) {
        await this.#close();
        // The snapshot may have been written although its request has failed, or a restore may have written one.
        this.previous = undefined;
        throw new OperationError(`${volume}: ${messageOf(error)}`, { cause: error });
      } finally {
        this.activity = undefined;
      }
    });
  }

  close(): Promise<void> {
    return this.#queued(() => this.#close());
  }

  #queued<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(work);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  /**
   * What was opened for an earlier round may be gone since, as an agent is when its instance moves. And a volume that was empty then did
   * not tell who would own its files.
   */
  async #takeOrReopen(round: Round): Promise<TakenSnapshot> {
    const { now, signal } = this.#deps;
    if (this.#files === undefined) return this.#take(round);
    const taken = await this.#take(round).catch(() => signal.throwIfAborted());
    if (taken === undefined) this.previous = undefined;
    else if (taken.problem === undefined || now() - this.#reopenedAt < REOPEN_AFTER) return taken;
    else this.#reopenedAt = now();
    await this.#close();
    return this.#take(round);
  }

  async #take({ kind, staysOpen }: Round): Promise<TakenSnapshot> {
    const { archive, volume, now, onChecked } = this.#deps;
    const isContinuous = kind === 'changes';
    this.#deps.signal.throwIfAborted();
    if (!isContinuous || this.previous === undefined) await this.#readPrevious();
    const [files, { previous, checked }, startedAt] = [await this.#open(), this, now()];
    // Without an earlier snapshot, there is nothing that could stand in for a large file.
    if (isContinuous && staysOpen && checked !== undefined)
      (this.#large ??= new LargeFiles(files, this.#request)).beginScan(startedAt, checked.until);
    else await this.#endLarge();
    const large = this.#large;
    const source = {
      previous: kind === 'repair' ? undefined : previous,
      trustsPrevious: isContinuous,
      large,
    };
    const { problem, names, ...stored } = await storeLive(files, source, {
      ...this.#request,
      repairs: kind === 'repair',
    });
    const until = Math.min(startedAt, large?.completeUntil ?? Infinity);
    const unchanged = isContinuous ? sameAs(previous, stored.snapshot) : undefined;
    const snapshot = unchanged ?? {
      ...stored.snapshot,
      startedAt: until,
      previous: checked,
      continuous: isContinuous || undefined,
    };
    if (unchanged === undefined) await writeUnlessRestored(archive, snapshot, startedAt);
    [this.previous, this.names] = [snapshot, names];
    if (problem === undefined)
      [this.checked, this.scannedAt] = [{ snapshot: snapshot.time, until }, startedAt];
    onChecked(unchanged === undefined);
    return { ...snapshot, problem: problem && `${volume}: ${problem}` };
  }

  /** What was checked against a snapshot that is gone is no longer true of the archive. */
  async #readPrevious(): Promise<void> {
    const { archive, volume } = this.#deps;
    const previous = await previousOf(archive, (await listSnapshots(archive)).get(volume)?.at(-1));
    this.previous = previous;
    if (previous === undefined) this.checked = undefined;
    else if (this.checked === undefined || this.checked.snapshot > previous.time)
      this.checked = { snapshot: previous.time, until: previous.startedAt };
  }

  async #open(): Promise<VolumeFiles> {
    const { volumes, volume, signal } = this.#deps;
    const owner = this.previous?.owner;
    return (this.#files ??= await volumes.open(volume, { purpose: 'snapshot', owner, signal }));
  }

  async #endLarge(): Promise<void> {
    const large = this.#large;
    this.#large = undefined;
    await large?.[Symbol.asyncDispose]();
  }

  /** The volume is closed first, which ends an upload that waits for an agent on a lost node. */
  async #close(): Promise<void> {
    const files = this.#files;
    this.#files = undefined;
    await Promise.allSettled([this.#endLarge(), files?.[Symbol.asyncDispose]()]);
  }
}

/** Returns the previous snapshot if it has the same listing, with the stamps that one of an earlier release lacks. */
function sameAs(previous: Snapshot | undefined, { listing }: Snapshot): Snapshot | undefined {
  const isSame =
    previous?.listing.length === listing.length &&
    listing.every(({ chunk }, index) => chunk === previous.listing[index]?.chunk);
  return isSame ? { ...previous, listing } : undefined;
}
