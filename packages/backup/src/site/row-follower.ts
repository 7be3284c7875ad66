/** Applies the archive to a replica site's database. The position is in that database, so this keeps nothing that a kill could lose. */
import { messageOf, OperationError } from '@holdfast/base';
import { total } from '@holdfast/base/metrics';
import {
  SERVER_ERROR,
  type ApplyRequest,
  type SiteServer,
  type StoredPosition,
} from '@holdfast/mariadb-ha/backup';
import { requirePrimary } from '../restore/swap.ts';
import { type Entry, DamagedArchive } from '../archive/archive.ts';
import { parsePosition, positionAt, isAt, obstacleIn, hasExactBase, type Position } from './position.ts';
import { Readable } from 'node:stream';
import { RelayFilter } from '../restore/relay-log.ts';
import { type OpenEntry, entriesOf } from '../archive/read-log.ts';
import { type Point, numberIn } from '../archive/format.ts';
import type { ArchiveTail } from './archive-tail.ts';
import { describeDivergence } from './own-writes.ts';
import { planRestore } from '../restore/plan-restore.ts';
import type { seed } from './seed.ts';
import type { PromotionGoal } from './requests.ts';
import { type Leg, History } from '../archive/history.ts';
import { readClaim } from '../archive/writer-claim.ts';
import type { Work } from '../restore/work.ts';
import { positionOn } from './site-database.ts';

/** How far to go. By default that is the archive's end. */
export interface Limit extends Partial<PromotionGoal> {
  readonly delay?: number | undefined;
}

export interface RowDependencies {
  readonly tail: ArchiveTail;
  readonly work: Work;
  readonly server: () => Promise<SiteServer>;
  readonly seed: typeof seed;
  readonly setFilesAside: () => Promise<void>;
}

/** One request has at most this much, unless a single entry is larger. */
const BATCH = { entries: 200, bytes: 4 * 1024 ** 2 } as const;
/** A failover fails a request too, so only this many in a row mean that the log cannot be applied. */
const MOST_FAILURES = 3;

/** Why a base backup is needed, and the entry that it must not need. */
interface Obstacle {
  readonly reason: string;
  readonly after: number;
}

export class RowFollower {
  readonly #deps: RowDependencies;
  #failures = 0;
  /** The time of the next entry, while the delay holds it back. */
  #heldTime = 0;
  position: Position | undefined;
  obstacle: Obstacle | undefined;
  /** Why the data here is not replaced before the user has agreed. */
  divergence: string | undefined;
  mayReplace = false;

  constructor(deps: RowDependencies) {
    this.#deps = deps;
  }

  /** Does the next piece of work, and returns whether there was any. */
  async step(limit: Limit): Promise<boolean> {
    const server = await this.#deps.server();
    const stored = await positionOn(server, this.#deps.work);
    this.position = parsePosition(stored.position);
    if (stored.position === undefined) return this.#begin(stored, limit);
    this.divergence = undefined;
    this.mayReplace = false;
    if (this.position === undefined)
      this.obstacle ??= { reason: 'a schema change or a large transaction did not finish here', after: 0 };
    const point = limit.plan?.point;
    if (point !== undefined && isAt(this.position, point)) return false;
    if (this.position === undefined || this.obstacle !== undefined || isOffRoute(this.position, point))
      return this.#seed(limit, false);
    return this.#apply(server, this.position, stored.position, limit);
  }

  async #begin({ isEmpty }: StoredPosition, limit: Limit): Promise<boolean> {
    const {
      tail,
      work: { installation },
      setFilesAside,
    } = this.#deps;
    const isNew = isEmpty && (await readClaim(installation.claim)) === undefined;
    if (!isNew && !this.mayReplace) {
      const { server } = await requirePrimary(this.#deps.work);
      this.divergence ??= await describeDivergence(tail.archive, server, await installation.writer());
      return false;
    }
    if (this.obstacle === undefined) await setFilesAside();
    this.divergence = undefined;
    this.obstacle = { reason: 'this site has none of the data yet', after: 0 };
    return this.#seed(limit, !isNew);
  }

  async #seed(limit: Limit, keepsReplaced: boolean): Promise<boolean> {
    const {
      tail: { archive, head },
      work,
    } = this.#deps;
    const bases = await archive.bases();
    const isExact = (entry: Entry): boolean => hasExactBase(bases, entry, this.obstacle?.after ?? 0);
    if (limit.plan === undefined && limit.isForced !== true && !isExact(head)) return false;
    const history = await History.read(archive, () => undefined);
    const target = await this.#targetOf(history, limit, isExact);
    if (target === undefined) return false;
    const plan =
      limit.plan ??
      (await planRestore(
        history,
        { target: { kind: 'archive-time', time: target.time }, isCopy: true },
        work,
      ));
    await this.#deps.seed({ history, plan, keepsReplaced }, work);
    this.obstacle = undefined;
    this.#failures = 0;
    this.#heldTime = 0;
    return true;
  }

  /** A site without data gives up some of its delay, which it gets back by waiting. */
  async #targetOf(
    history: History,
    { delay }: Limit,
    isExact: (entry: Entry) => boolean,
  ): Promise<Entry | undefined> {
    const { head, archive } = this.#deps.tail;
    const due = delay === undefined ? undefined : await history.firstAt(archive.clock.now() - delay);
    if (due === undefined || isExact(due)) return due ?? head;
    return this.position === undefined ? head : undefined;
  }

  async #apply(server: SiteServer, from: Position, after: string, limit: Limit): Promise<boolean> {
    const batch: { open: OpenEntry; leg: Leg }[] = [];
    let position = from;
    for await (const open of this.#dueEntries(from, limit)) {
      const reason = open instanceof DamagedArchive ? open.message : obstacleIn(open.entry, position);
      if (reason !== undefined && batch.length === 0) this.obstacle = { reason, after: position.entry + 1 };
      if (reason !== undefined || open instanceof DamagedArchive) break;
      const to = positionAt(open.entry, limit.plan?.point.sequence);
      batch.push({ open, leg: { afterEntry: position.entry, afterSequence: position.sequence, to } });
      position = to;
      if (total(batch.map((one) => one.open.entry.log?.bytes ?? 0)) >= BATCH.bytes) break;
    }
    if (batch.length === 0) return this.obstacle !== undefined;
    await this.#send(server, { after, position: JSON.stringify(position) }, batch);
    this.position = position;
    return true;
  }

  async *#dueEntries(
    { entry }: Position,
    { delay, plan }: Limit,
  ): AsyncGenerator<OpenEntry | DamagedArchive, void> {
    const {
      tail: { archive, head },
      work,
    } = this.#deps;
    const last = Math.min(plan?.point.entry ?? head.number, entry + BATCH.entries);
    const until = delay === undefined ? Infinity : archive.clock.now() - delay;
    if (last <= entry || this.#heldTime > until) return;
    for await (const open of entriesOf(archive, [entry + 1, last], work.signal)) {
      if (!(open instanceof DamagedArchive)) {
        this.#heldTime = open.entry.time;
        if (this.#heldTime > until) return;
      }
      yield open;
    }
  }

  async #send(
    server: SiteServer,
    request: ApplyRequest,
    batch: readonly { open: OpenEntry; leg: Leg }[],
  ): Promise<void> {
    const events = async function* (): AsyncGenerator<Buffer, void> {
      const filter = new RelayFilter({});
      for (const { open, leg } of batch) yield* filter.passEntry(open, leg);
    };
    try {
      await server.apply(request, Readable.from(events()), this.#deps.work.signal);
      this.#failures = 0;
    } catch (error) {
      const reason = `the binary log could not be applied: ${messageOf(error)}`;
      if (error instanceof DamagedArchive) this.obstacle = { reason, after: numberIn(error.object) };
      else if (reason.includes(SERVER_ERROR)) {
        this.#failures += 1;
        if (this.#failures >= MOST_FAILURES) this.obstacle = { reason, after: 0 };
      }
      throw new OperationError(reason);
    }
  }
}

function isOffRoute({ segment, sequence }: Position, point: Point | undefined): boolean {
  return point !== undefined && (point.segment !== segment || point.sequence < sequence);
}
