/** Keeps the archive's copy of one volume up to date, one scan at a time. */
import pLimit from 'p-limit';
import { messageOf, OperationError } from '@holdfast/base';
import type { VolumeCheck } from '../../archive/format.ts';
import type { VolumeFiles, Volumes } from '../files/volume-files.ts';
import { LargeFiles } from './large-files.ts';
import type { Snapshot } from './snapshot-format.ts';
import { listSnapshots } from './snapshots.ts';
import type { SnapshotRequest } from './store-file.ts';
import { previousOf, storeLive, writeUnlessRestored, type TakenSnapshot } from './take-snapshot.ts';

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

/** A volume whose snapshots fail is opened again every so many ms, because a new mount or another user may help. */
const REOPEN_AFTER = 300_000;
/** A quiet watch stands in for scans for this many ms. It misses writes through `mmap`. */
const TRUSTED_FOR = 120_000;

export class VolumeFollower {
  readonly #deps: FollowerDependencies;
  readonly #request: SnapshotRequest;
  #files: VolumeFiles | undefined;
  #large: LargeFiles | undefined;
  /** Until then, the archive has everything unless the watch has seen a change. */
  #trustedUntil = 0;
  #reopenedAt = -Infinity;
  readonly #inTurn = pLimit(1);
  /** The snapshot that the next one builds on. */
  previous: Snapshot | undefined;
  checked: VolumeCheck | undefined;
  /** When the last round without a problem began. `checked` is earlier while a large file is being stored. */
  scannedAt: number | undefined;
  /** The number of names that each round has to look at, which is 0 while a watch spares that. */
  names = 0;
  /** The volume went away or could not be opened, as when its agent moves, and no round has read it since. */
  #hasGone = false;
  #isOpening = false;
  /** It is set while a round is running. */
  activity: { readonly at: number; readonly text: string } | undefined;

  constructor(deps: FollowerDependencies) {
    const progress = (text: string): void => {
      this.activity &&= { at: deps.now(), text };
    };
    this.#deps = deps;
    this.#request = { ...deps, progress };
    this.checked = deps.checked;
  }

  /** Opening a volume waits for its agent's pod, which may take minutes while a node is drained. */
  get isReconnecting(): boolean {
    return this.#hasGone || this.#isOpening;
  }

  get hasChanges(): boolean {
    return this.#large?.hasChanges === true;
  }

  /** Records that nothing has written to the volume since the last round. */
  confirm(until: number): void {
    if (this.checked !== undefined) {
      this.checked = { ...this.checked, until };
      this.scannedAt = until;
    }
  }

  /** Returns the chunks that were used before this call, once all others are in a snapshot or of no use any more. */
  async unnamedChunks(): Promise<string[]> {
    const chunks = this.#large?.chunks ?? [];
    await this.#inTurn(() => undefined);
    return chunks;
  }

  /** It begins after the rounds that were requested before it. */
  take(round: Round): Promise<TakenSnapshot> {
    return this.#inTurn(async () => {
      const { volume, now } = this.#deps;
      this.activity = { at: now(), text: `a snapshot of ${volume} is starting` };
      try {
        const taken = await this.#takeUnlessQuiet(round);
        this.#hasGone = false;
        return taken;
      } catch (error) {
        // If the volume responds, then something else has failed, such as the store.
        if ((await this.#watchState()) !== undefined) this.#hasGone = false;
        await this.#closeInDoubt();
        await this.#endLarge();
        // The snapshot may have been written although its request has failed, or a restore may have written one.
        this.previous = undefined;
        throw new OperationError(`${volume}: ${messageOf(error)}`, { cause: error });
      } finally {
        if (!round.staysOpen) await this.#close();
        this.activity = undefined;
      }
    });
  }

  close(): Promise<void> {
    return this.#inTurn(() => this.#close());
  }

  async #takeUnlessQuiet(round: Round): Promise<TakenSnapshot> {
    const { previous } = this;
    const at = this.#deps.now();
    const state = await this.#watchState();
    if (state === 'quiet' && round.kind === 'changes' && previous !== undefined && at < this.#trustedUntil) {
      this.confirm(at);
      this.#deps.onChecked(false);
      return previous;
    }
    const taken = await this.#take(round);
    // A volume that was empty when it was opened did not tell who would own its files.
    const mayHelp = taken.problem !== undefined && state !== undefined;
    return mayHelp && (await this.#closeInDoubt()) ? this.#take(round) : taken;
  }

  /** What was opened earlier may be gone since, as an agent is when its instance moves. It is then closed, and the result is undefined. */
  async #watchState(): Promise<Awaited<ReturnType<VolumeFiles['watchState']>> | undefined> {
    try {
      return await this.#files?.watchState();
    } catch {
      this.#hasGone = true;
      await this.#close();
      return undefined;
    }
  }

  /** @returns whether the volume is closed. That is rare, because each opening may start a pod. */
  async #closeInDoubt(): Promise<boolean> {
    const now = this.#deps.now();
    if (this.#files === undefined || now - this.#reopenedAt < REOPEN_AFTER) return false;
    this.#reopenedAt = now;
    await this.#close();
    return true;
  }

  async #take(round: Round): Promise<TakenSnapshot> {
    const { volume, now, signal, onChecked } = this.#deps;
    const isContinuous = round.kind === 'changes';
    const repairs = round.kind === 'repair';
    signal.throwIfAborted();
    this.#trustedUntil = 0;
    if (!isContinuous || this.previous === undefined) await this.#readPrevious();
    const files = await this.#open();
    const startedAt = now();
    const large = await this.#largeFiles(files, round, startedAt);
    const source = { previous: repairs ? undefined : this.previous, trustsPrevious: isContinuous, large };
    const stored = await storeLive(
      files,
      { ...source, watches: round.staysOpen },
      { ...this.#request, repairs },
    );
    const until = Math.min(startedAt, large?.completeUntil ?? Infinity);
    const before = this.previous?.time;
    const snapshot = await this.#record({ ...stored.snapshot, startedAt: until }, round, startedAt);
    const { problem, names } = stored;
    this.previous = snapshot;
    if (problem === undefined) this.#checkedUntil({ snapshot: snapshot.time, until }, startedAt);
    onChecked(snapshot.time !== before);
    this.names = (await files.watchState()) === 'blind' ? names : 0;
    return { ...snapshot, problem: problem && `${volume}: ${problem}` };
  }

  #checkedUntil(checked: VolumeCheck, scannedAt: number): void {
    this.checked = checked;
    this.scannedAt = scannedAt;
    if (checked.until === scannedAt) this.#trustedUntil = scannedAt + TRUSTED_FOR;
  }

  /** Without an earlier snapshot, there is nothing that could stand in for a large file. */
  async #largeFiles(files: VolumeFiles, round: Round, startedAt: number): Promise<LargeFiles | undefined> {
    if (round.kind === 'changes' && round.staysOpen && this.checked !== undefined) {
      this.#large ??= new LargeFiles(files, this.#request);
      this.#large.beginScan(startedAt, this.checked.until);
    } else await this.#endLarge();
    return this.#large;
  }

  /** Returns the snapshot that has these files, which may be the previous one. */
  async #record(found: Snapshot, { kind }: Round, scannedAt: number): Promise<Snapshot> {
    const unchanged = kind === 'changes' ? sameAs(this.previous, found) : undefined;
    if (unchanged !== undefined) return unchanged;
    const snapshot = { ...found, previous: this.checked, continuous: kind === 'changes' || undefined };
    await writeUnlessRestored(this.#deps.archive, snapshot, scannedAt);
    return snapshot;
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
    this.#isOpening = this.#files === undefined;
    try {
      this.#files ??= await volumes.open(volume, { purpose: 'snapshot', owner, signal });
      return this.#files;
    } catch (error) {
      this.#hasGone = true;
      throw error;
    } finally {
      this.#isOpening = false;
    }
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
