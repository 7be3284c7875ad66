/**
 * An elected primary that lacks transactions would reuse their GTIDs, and MariaDB would let a replica that has the old
 * ones keep replicating as if nothing were wrong. So each election starts a branch, whose first transaction is a
 * heartbeat row with a recognizable id.
 */
import type { ServerSession } from '@holdfast/mariadb';
import { sequenceOf } from './gtid.ts';
import type { HistoryBranch } from '../cluster/lease.ts';
import { appliedPosition } from './replication-sql.ts';
import { HEARTBEAT_TABLE } from './heartbeat-table.ts';

export const FORKED = 'it has transactions that the elected primary never had';

/** The number of branches that the lease keeps. */
const KEPT = 8;
/** Markers advance by this much each millisecond, which ordinary heartbeats never catch up with. */
const IDS_PER_MS = 1_000;

/**
 * Appends a branch. Its marker comes from the wall clock, since after a rollback no stored value shows which ids were
 * used. A wrong clock can hide a fork, but never reports a false one. Pure.
 */
export function withBranch(before: readonly HistoryBranch[], position: string, now: number): HistoryBranch[] {
  const marker = Math.max(now * IDS_PER_MS, (before.at(-1)?.marker ?? 0) + 1);
  return [...before, { after: sequenceOf(position), marker }].slice(-KEPT);
}

/**
 * Writes the branch marker. A new primary must call this before any other write. It does nothing unless the server is
 * exactly at the branch point.
 */
export async function beginBranch(session: ServerSession, branches: readonly HistoryBranch[]): Promise<void> {
  const branch = branches.at(-1);
  if (branch?.after === sequenceOf(await appliedPosition(session)))
    await session.rows(`INSERT IGNORE INTO ${HEARTBEAT_TABLE} VALUES (?)`, [branch.marker]);
}

/**
 * Returns whether the server has different transactions after a branch point. It must not be applying anything at the
 * time.
 */
export async function hasForked(
  session: ServerSession,
  branches: readonly HistoryBranch[],
): Promise<boolean> {
  const sequence = sequenceOf(await appliedPosition(session));
  const lastBeat = Number(await session.text(`(SELECT MAX(id) FROM ${HEARTBEAT_TABLE})`));
  return branches.some(({ after, marker }) => sequence > after && lastBeat < marker);
}
