/**
 * Lets the reads that are running at a planned switchover finish on the former primary, and closes every other client connection.
 *
 * No write may be spared, because the new primary would never get it. `read_only` has waited for the writes in progress, and rejects
 * every later statement that writes. That leaves a schema change that had passed this check but had yet to get its locks, so the
 * server's locks decide what counts as a read. A connection is closed whenever the server cannot tell.
 */
import { refusalNumber, type ServerSession } from '@holdfast/mariadb';
import { killConnections } from './connections.ts';
import type { RunningServer } from './member.ts';

/** All values are in ms. */
export const READ_TIMING = {
  /** After its read, a connection stays for this long, so that the SQL proxy can fetch the session's state and leave. */
  leave: 2_000,
  /** The process list shows a procedure like a client that is never idle. Both get this long after their first statement. */
  furtherStatements: 60_000,
  poll: 250,
} as const;

/** A statement is running until its result has been sent. */
const CLIENTS = `SELECT ID AS id, COMMAND IN ('Query', 'Execute', 'Fetch') AS isRunning, STATE AS state, TIME_MS AS time
  FROM information_schema.PROCESSLIST WHERE USER <> 'system user' AND ID <> CONNECTION_ID()`;
/** A transaction that has written keeps such a lock too. It can no longer commit, and would block replication. */
const WRITERS = `SELECT DISTINCT THREAD_ID AS id FROM information_schema.METADATA_LOCK_INFO
  WHERE LOCK_TYPE <> 'User lock' AND LOCK_MODE NOT IN ('MDL_SHARED', 'MDL_SHARED_HIGH_PRIO', 'MDL_SHARED_READ')`;

const WAITS_FOR_LOCK_OR_STANDBY = /^Waiting for (?:.* lock|semi-sync)/;
const HAS_NO_LOCKS_YET = /^(?:starting|checking permissions|Opening tables)$/;

/** A connection as the server shows it. */
export interface Client {
  readonly isRunning: boolean;
  readonly state: string;
  /** For how many ms its statement has been running. */
  readonly time: number;
  /** It holds a metadata lock that no read needs. */
  readonly hasWriteLock: boolean;
}

/** A connection that was running a statement when the server had become read-only. The times are in ms. */
export type Read =
  | { readonly phase: 'running'; readonly since: number }
  /** It has begun another statement, and was not seen idle in between. */
  | { readonly phase: 'continuing' | 'over'; readonly until: number };

/** Returns the read's next state, or undefined if its connection is to be closed now. Pure. */
export function nextRead(read: Read, client: Client, now: number): Read | undefined {
  if (client.hasWriteLock || WAITS_FOR_LOCK_OR_STANDBY.test(client.state)) return undefined;
  if (read.phase !== 'running' && now >= read.until) return undefined;
  if (read.phase === 'over') return read;
  if (!client.isRunning) return { phase: 'over', until: now + READ_TIMING.leave };
  if (read.phase !== 'running') return read;
  if (client.time < now - read.since)
    return { phase: 'continuing', until: now + READ_TIMING.furtherStatements };
  return HAS_NO_LOCKS_YET.test(client.state) ? undefined : read;
}

type Session = Pick<ServerSession, 'rows'>;
type Server = Pick<RunningServer, 'runId'> & { readonly session: Session };

export class FinishingReads {
  readonly #clock: () => number;
  #reads = new Map<number, Read>();
  /** A restarted server gives the same ids to other connections. */
  #runId: string | undefined;
  #polledAt = -Infinity;

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  get isWaiting(): boolean {
    return this.#reads.size > 0;
  }

  /** Notes the running statements. Call it when the server has just become read-only. It never rejects, and then spares nothing. */
  async note({ session, runId }: Server): Promise<void> {
    const rows = await session.rows(CLIENTS).catch(() => []);
    const read: Read = { phase: 'running', since: this.#clock() };
    this.#reads = new Map(rows.filter((row) => row['isRunning'] === 1).map(({ id }) => [Number(id), read]));
    this.#runId = runId;
  }

  /** Closes these connections, except those with a noted read. `reconcile` closes the rest later. */
  async closeOthers({ session }: Server, connections: readonly number[]): Promise<void> {
    this.#reads = new Map([...this.#reads].filter(([id]) => connections.includes(id)));
    const others = connections.filter((id) => !this.#reads.has(id));
    // A schema change goes first, because it would run as soon as the connection in its way is closed.
    await this.#closeDue(session);
    await killConnections(session, others);
  }

  /** Closes the connections whose time is over. Call it at least every `READ_TIMING.poll` ms while `isWaiting`. */
  async reconcile({ session, runId }: Server): Promise<void> {
    if (runId !== this.#runId) this.forget();
    if (this.#clock() - this.#polledAt >= READ_TIMING.poll) await this.#closeDue(session);
  }

  /** Called when the server is the primary again, so that its connections may stay. */
  forget(): void {
    this.#reads.clear();
  }

  async #closeDue(session: Session): Promise<void> {
    if (!this.isWaiting) return;
    const now = this.#clock();
    this.#polledAt = now;
    const clients = await clientsOf(session);
    const due: number[] = [];
    for (const [id, read] of this.#reads) {
      const client = clients.get(id);
      const next = client && nextRead(read, client, now);
      if (next !== undefined) this.#reads.set(id, next);
      else due.push(id);
    }
    await killConnections(session, due);
    for (const id of due) this.#reads.delete(id);
  }
}

/** The locks are read second, so that a statement that stops waiting in between is seen with its lock. */
async function clientsOf(session: Session): Promise<Map<number, Client>> {
  const rows = await session.rows(CLIENTS);
  // A server without the plugin metadata_lock_info refuses this, and then any connection may be writing.
  const locks = await session.rows(WRITERS).catch(refusalNumber);
  const writers = new Set((typeof locks === 'object' ? locks : rows).map(({ id }) => Number(id)));
  return new Map(
    rows.map(({ id, isRunning, state, time }) => [
      Number(id),
      {
        isRunning: isRunning === 1,
        state: String(state ?? ''),
        time: Number(time),
        hasWriteLock: writers.has(Number(id)),
      },
    ]),
  );
}
