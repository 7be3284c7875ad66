/** Reads and interprets a server's wsrep status variables. */
import type { ServerSession } from '@holdfast/mariadb';
import { FLUSH_REDO_LOG } from '../server/flushing.ts';
import { parsePosition, positionText, type GaleraPosition } from './position.ts';

export interface WsrepStatus {
  /** The server is in the primary component, but may still lack writes. */
  readonly isConnected: boolean;
  /** Galera has closed its group connection, as it does when it gives up on a membership change. It never reopens it. */
  readonly hasLeft: boolean;
  /** The server is in the primary component and accepts queries (`wsrep_ready`). */
  readonly isPart: boolean;
  /** The server is Synced. A donor is not. */
  readonly isSynced: boolean;
  readonly isDonor: boolean;
  /** The number of servers in its component. */
  readonly size: number;
  readonly position: GaleraPosition | undefined;
  /** The position that the storage engine has recorded. It is durable once the engine's log is flushed. */
  readonly kept: GaleraPosition | undefined;
  /** How many transactions the server has sent to the cluster since it started. */
  readonly replicated: number;
  /** How many write-sets and membership changes it has received. */
  readonly received: number;
  /** The oldest write-set in its gcache, from which it can serve IST. */
  readonly keptFrom: number;
  /**
   * Counters since the server started: the flow control pauses that it requested, the ms that the cluster was paused by
   * any server, and its transactions that were rolled back because of conflicts.
   */
  readonly pauses: number;
  readonly pausedFor: number;
  readonly conflicts: number;
  /** The server's flow control request is still active. One pause may span many polls. */
  readonly isPausing: boolean;
}

/** @param values the result of `SHOW GLOBAL STATUS LIKE 'wsrep%'`, by variable name */
export function wsrepStatus(values: ReadonlyMap<string, string>): WsrepStatus {
  const text = (name: string): string => values.get(`wsrep_${name}`) ?? '';
  const isConnected = text('cluster_status') === 'Primary';
  const isPart = isConnected && text('ready') === 'ON';
  const state = text('local_state_comment');
  const position = parsePosition(`${text('cluster_state_uuid')}:${text('last_committed')}`);
  return {
    isConnected,
    hasLeft: text('cluster_status') === 'Disconnected',
    isPart,
    isSynced: isPart && state === 'Synced',
    isDonor: isPart && /^(?:Donor|Joined)/.test(state),
    size: Number(text('cluster_size')),
    position,
    // Older releases, such as 11.4.5, do not report the checkpoint. Without any position, a crashed cluster would be
    // bootstrapped from arbitrary data.
    kept: values.has('wsrep_se_checkpoint') ? parsePosition(text('se_checkpoint')) : position,
    replicated: Number(text('replicated')),
    received: Number(text('received')),
    keptFrom: Number(text('local_cached_downto')),
    pauses: Number(text('flow_control_sent')),
    pausedFor: Number(text('flow_control_paused_ns')) / 1_000_000,
    conflicts: Number(text('local_cert_failures')) + Number(text('local_bf_aborts')),
    isPausing: text('flow_control_requested') === 'true',
  };
}

/** Queries a server's status. */
export async function readWsrepStatus(session: Pick<ServerSession, 'rows'>): Promise<WsrepStatus> {
  const rows = await session.rows("SHOW GLOBAL STATUS LIKE 'wsrep%'");
  return wsrepStatus(new Map(rows.map((row) => [String(row['Variable_name']), String(row['Value'])])));
}

/** Short flow control pauses are normal. Users notice them above this fraction of the time. */
const NOTICEABLE_PAUSE = 0.1;

const CONFLICT_ERROR = '(error 1213)';

/** Whether a member's problem is a recent conflict, which it stops reporting by itself. */
export function isRecentConflict(problem: string | undefined): boolean {
  return problem?.includes(CONFLICT_ERROR) === true;
}

/**
 * Describes a user-visible problem from the status change over the last `during` ms. Returns undefined if the member is
 * healthy.
 */
export function wsrepProblem(before: WsrepStatus, now: WsrepStatus, during: number): string | undefined {
  if (!now.isConnected)
    return 'it has lost quorum, and rejects all queries until it reconnects to a majority of the servers';
  if (now.conflicts > before.conflicts)
    return (
      `transactions were rolled back by a schema change, or because another server had changed the same rows ${CONFLICT_ERROR}: ` +
      'write only through DATABASE_URL, and retry them'
    );
  const hasPaused = before.isPausing || now.pauses > before.pauses;
  if (hasPaused && now.pausedFor - before.pausedFor > NOTICEABLE_PAUSE * during)
    return 'it applies writes more slowly than they arrive, and all writes wait for it (flow control)';
  return undefined;
}

/**
 * Flushes the engine's log and returns a position that survives a crash, because a later bootstrap refuses data that is
 * behind it.
 */
export async function durablePosition(session: ServerSession, { kept }: WsrepStatus): Promise<string | null> {
  await session.run(FLUSH_REDO_LOG);
  return kept === undefined ? null : positionText(kept);
}
