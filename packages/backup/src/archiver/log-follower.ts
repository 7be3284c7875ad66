/**
 * Follows the database's history from one primary to the next. It takes only what continues its position, so the archive is one
 * history. Where the binary log has a gap, it begins a new segment. A database with another history is not followed.
 */
import { messageOf, OperationError } from '@holdfast/base';
import { megabytes } from '@holdfast/base/text';
import {
  restoredPosition,
  sequenceOf,
  SEQUENCES_PER_RESTORE,
  transactionsIn,
  type BackupServer,
  type BridgeRequest,
  type FollowRequest,
  type FollowResult,
  type LogBatch,
  type LogPosition,
  type LogRead,
  type OnProgress,
} from '@holdfast/mariadb-ha/backup';
import type { ArchiveClock } from '../archive/archive-clock.ts';
import { dependentStatement, maySessionShape } from '../archive/dependent-statements.ts';
import type { Base, Point } from '../archive/format.ts';
import { CommitTimes, type CommitTime } from './commit-times.ts';

export interface FollowedBatch extends LogBatch, CommitTime, SchemaChanges {
  readonly kind: 'batch';
  readonly server: BackupServer;
  readonly beforeRestore: number | undefined;
}

export interface NewSegment {
  readonly kind: 'segment';
  readonly time: number;
  readonly position: LogPosition;
  readonly from?: Point | undefined;
  readonly gap?: string | undefined;
}

export type Followed = FollowedBatch | NewSegment;

export interface FollowerDependencies {
  readonly servers: () => Promise<readonly BackupServer[]>;
  /** Returns the point that a restore went back to, if the archive knows that restore. */
  readonly restoredPoint: (restore: number) => Promise<Point | undefined>;
  readonly clock: ArchiveClock;
  /** Why the archive cannot be continued where it ends. */
  readonly gap?: string | undefined;
  /** The user has asked to follow this database whatever its history is, or an earlier process has seen that it has another. */
  readonly verdict?: 'forced' | 'diverged' | undefined;
}

interface SchemaChanges {
  readonly changesSchema?: boolean;
  /** A replay may give another result. */
  readonly isSuspect?: boolean;
  /** The last table that got values which depend on the server. */
  readonly dependent?: string | undefined;
}

/** The database is older than the archive's end, or has other transactions. */
export class OtherHistory extends OperationError {}

/** How long the former primary gets to come back with transactions that only its log has, in ms. */
const PATIENCE_MS = 15_000;

/** An ordinary request reads less of the log than this. */
const LONG_SCAN_BYTES = 4 * 1024 ** 2;

export const UNRECORDED_RESTORE = 'the database was restored, and the archive has no record of the point';

interface Progress {
  readonly found: readonly Followed[];
  /** Nothing more can be read right now. */
  readonly isAtEnd: boolean;
}

type PrimaryAnswer = [BackupServer, Exclude<FollowResult, { kind: 'not-primary' }>];
type Broken = Extract<FollowResult, { kind: 'broken' }>;

export class LogFollower {
  readonly #deps: FollowerDependencies;
  #cursor: FollowRequest['cursor'];
  #run: string | undefined;
  readonly #times: CommitTimes;
  #verdict: FollowerDependencies['verdict'];
  #brokenSince: number | undefined;
  position: LogPosition | undefined;
  primary: BackupServer | undefined;
  /** It changes whenever transactions may come from another server's log, or from another run of it. */
  source = 0;
  /** The tables that the last base backup lacks. */
  omitted: Base['omitted'];
  /** When it last saw a schema change. */
  schemaChangedAt = 0;
  /** Why the last long scan has failed, until a poll succeeds. */
  scanFailure: string | undefined;
  #poll: { scan?: { readonly server: string; readonly bytes: number } } = {};

  /** @param last the end of the archive, unless it is empty */
  constructor(
    deps: FollowerDependencies,
    last: { readonly position: LogPosition; readonly time: number } | undefined,
  ) {
    this.#deps = deps;
    this.position = deps.gap === undefined ? last?.position : undefined;
    this.#times = new CommitTimes(deps.clock, last?.time ?? 0);
    this.#verdict = deps.verdict;
  }

  /** Everything that committed before this time has been returned. */
  get completeUntil(): number {
    return this.#times.completeUntil;
  }

  /** Describes the poll in progress, if it has to read much of a log. */
  get progress(): string | undefined {
    const { scan } = this.#poll;
    return scan && `reading the binary log of ${scan.server} (${megabytes(scan.bytes)} so far)`;
  }

  /** Returns an archive time that covers all commits before `time`, once they have been returned. */
  covering(time: number): number | undefined {
    return this.completeUntil >= time ? this.#times.last : undefined;
  }

  /**
   * Returns what has happened since the last call.
   * @throws OperationError while nothing can be read
   */
  async poll(): Promise<Progress> {
    try {
      const found = await this.#read();
      this.scanFailure = undefined;
      return found;
    } finally {
      this.#poll = {};
    }
  }

  /** Returns the progress callback for one server. A server may keep scanning after another one has answered the poll, and is then ignored. */
  #watch({ id }: BackupServer): OnProgress {
    const poll = this.#poll;
    return (bytes) => {
      if (bytes > LONG_SCAN_BYTES) poll.scan = { server: id, bytes };
    };
  }

  async #read(): Promise<Progress> {
    const startedAt = this.#deps.clock.now();
    const [primary, result] = await this.#askPrimary();
    if (result.kind === 'broken') return this.#repair(primary, result, startedAt);
    if (`${primary.id} ${result.run}` !== this.#run) this.source += 1;
    this.#run = `${primary.id} ${result.run}`;
    this.#cursor = { ...result.cursor, run: result.run };
    return this.#take(result, { server: primary }, startedAt);
  }

  async #askPrimary(): Promise<PrimaryAnswer> {
    const problems: string[] = [];
    const servers = this.primary === undefined ? await this.#deps.servers() : [this.primary];
    // All servers are asked at once, because one that hangs would delay the others.
    const answers = servers.map(async (server): Promise<PrimaryAnswer> => {
      const result = await server
        .follow({ after: this.position, cursor: this.#cursor }, undefined, this.#watch(server))
        .catch((error: unknown) => {
          problems.push(`${server.id}: ${messageOf(error)}`);
          throw error;
        });
      if (result.kind === 'not-primary') throw new Error('it is not the primary');
      return [server, result];
    });
    try {
      const answer = await Promise.any(answers);
      [this.primary] = answer;
      return answer;
    } catch {
      this.primary = undefined;
      this.#cursor = undefined;
      const { scan } = this.#poll;
      if (scan === undefined)
        throw new OperationError(['no primary of the database responds', ...problems].join('; '));
      this.scanFailure = [`a scan has failed after ${megabytes(scan.bytes)}`, ...problems].join('; ');
      throw new OperationError(this.scanFailure);
    }
  }

  /** @param startedAt is missing if the end of this log need not be the end of the history */
  #take(
    { batches, isAtEnd, clock }: LogRead,
    { server, beforeRestore }: { readonly server: BackupServer; readonly beforeRestore?: number | undefined },
    startedAt?: number,
  ): Progress {
    const found = batches.map((batch): FollowedBatch => ({
      ...batch,
      ...this.#times.of(batch, clock),
      ...schemaChangesIn(batch, this.omitted),
      kind: 'batch',
      server,
      beforeRestore,
    }));
    if (found.some(({ changesSchema }) => changesSchema)) this.schemaChangedAt = this.#deps.clock.now();
    this.position = found.at(-1)?.position ?? this.position;
    this.#brokenSince = undefined;
    this.#verdict = undefined;
    if (!isAtEnd || startedAt === undefined) return { found, isAtEnd: false };
    this.#times.complete(startedAt, clock);
    return { found, isAtEnd };
  }

  async #repair(primary: BackupServer, { first, last }: Broken, startedAt: number): Promise<Progress> {
    const after = this.position;
    this.#cursor = undefined;
    this.source = this.source + 1;
    if (last === undefined) throw new OperationError(`${primary.id} writes no binary log yet`);
    if (after === undefined) return this.#begin({ position: last, gap: this.#deps.gap });
    const restored = await this.#followRestore(after, last);
    if (restored !== undefined) return restored;
    // A clone has no log of the time before it was made.
    const bridged = await this.#bridge({ after, until: first });
    if (bridged !== undefined) return this.#take(bridged.read, bridged);
    if (this.#verdict === 'forced')
      return this.#begin({ position: last, gap: 'another database has taken the archive over' });
    const gap = `the binary log of ${primary.id} does not continue after ${after.gtid || 'the start'}. It was purged or turned off, or the data was replaced`;
    this.#brokenSince ??= startedAt;
    if (startedAt - this.#brokenSince < PATIENCE_MS) throw new OperationError(gap);
    this.#requireSameHistory(after, first, last);
    return this.#begin({ position: last, gap });
  }

  #requireSameHistory(after: LogPosition, first: LogPosition | undefined, last: LogPosition): void {
    // A log that reaches back to the archive's end, or ends before it, would have had that very transaction.
    const logStart = first === undefined ? sequenceOf(last.gtid) : sequenceOf(first.gtid) - 1;
    if (logStart >= sequenceOf(after.gtid) && this.#verdict !== 'diverged') return;
    this.#verdict = 'diverged';
    throw new OtherHistory(
      `the database lacks the archive's last transaction, ${after.gtid}, so its data is older or another's. ` +
        "To go back to the archive's data: holdfast restore --to latest. To keep this data, set another path in backup.to",
    );
  }

  /** The replaced data is archived to its end first, so that the restore can be undone. */
  async #followRestore(after: LogPosition, last: LogPosition): Promise<Progress | undefined> {
    const [before = 0, restore = 0] = [after, last].map(({ gtid }) =>
      Math.floor(sequenceOf(gtid) / SEQUENCES_PER_RESTORE),
    );
    // Another installation's restore may have had the same number.
    if (restore <= before || this.#verdict === 'forced') return undefined;
    const from = await this.#deps.restoredPoint(restore);
    const rest = await this.#bridge({ after, beforeRestore: restore });
    if (rest !== undefined && rest.read.batches.length > 0)
      return this.#take(rest.read, { server: rest.server, beforeRestore: restore });
    const position = restoredPosition(restore);
    if (rest === undefined)
      return this.#begin({
        position,
        from,
        gap: 'the database was restored, and its last writes before that are not known',
      });
    return this.#begin(from === undefined ? { position, gap: UNRECORDED_RESTORE } : { position, from });
  }

  async #bridge(
    request: BridgeRequest,
  ): Promise<{ readonly server: BackupServer; readonly read: LogRead } | undefined> {
    const answers = (await this.#deps.servers()).map(async (server) => {
      const read = await server.bridge(request, undefined, this.#watch(server));
      // Only the end of replaced data can be empty.
      if (read === null || (read.batches.length === 0 && request.beforeRestore === undefined))
        throw new Error('it lacks them');
      return { server, read };
    });
    return Promise.any(answers).catch(() => undefined);
  }

  #begin(segment: Omit<NewSegment, 'kind' | 'time'>): Progress {
    this.position = segment.position;
    this.#brokenSince = undefined;
    this.#verdict = undefined;
    return { found: [{ kind: 'segment', time: this.#times.next(), ...segment }], isAtEnd: false };
  }
}

/**
 * Looks at the schema changes in what is being archived.
 * @param omitted the tables that the last base backup lacks
 */
export function schemaChangesIn(
  { isIdle, queries, content }: LogBatch,
  omitted: Base['omitted'],
): SchemaChanges {
  if (isIdle || queries === 0) return {};
  // A statement in a transaction that is too large for its batch is a savepoint, or creates a table from logged rows.
  if (typeof content !== 'string') return {};
  const changes = transactionsIn(Buffer.from(content, 'base64')).filter(
    ({ schemaChange }) => !/^XA |^$/.test(schemaChange ?? ''),
  );
  const dependent = changes.flatMap((change) => dependentStatement(change, omitted) ?? []).at(-1)?.table;
  return {
    changesSchema: changes.length > 0,
    isSuspect:
      dependent !== undefined || changes.some(({ schemaChange = '' }) => maySessionShape(schemaChange)),
    dependent,
  };
}
