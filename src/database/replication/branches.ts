/**
 * An elected primary that lacks transactions would use their GTIDs again, and MariaDB would let a replica that has the old ones replicate
 * on as if nothing were wrong. So each election begins a branch, whose first transaction is a heartbeat row with a recognisable id.
 */
import { HEARTBEAT_TABLE } from '../accounts.ts';
import { sequenceOf } from './gtid.ts';
import type { Branch } from './lease.ts';
import { appliedPosition } from './member-server.ts';
import type { ServerSession } from './server-session.ts';

export const FORKED = 'it has transactions that the elected primary never had';

/** So many are kept in the lease. */
const KEPT = 8;
/** Markers advance by this much each millisecond, which ordinary heartbeats never catch up with. */
const IDS_PER_MS = 1_000;

/**
 * The marker comes from the time of day, since after a rollback nothing stored tells which ids were used. A wrong clock can only hide a
 * fork, and never shows one that is not there. Pure.
 */
export function withBranch(before: readonly Branch[], position: string, now: number): Branch[] {
  const marker = Math.max(now * IDS_PER_MS, (before.at(-1)?.marker ?? 0) + 1);
  return [...before, { after: sequenceOf(position), marker }].slice(-KEPT);
}

/** To be called by a new primary before any other write. It does nothing unless its last transaction is the one before a branch. */
export async function beginBranch(session: ServerSession, branches: readonly Branch[]): Promise<void> {
  const branch = branches.at(-1);
  if (branch?.after === sequenceOf(await appliedPosition(session)))
    await session.rows(`INSERT IGNORE INTO ${HEARTBEAT_TABLE} VALUES (?)`, [branch.marker]);
}

/** Whether a server that applies nothing just now has other transactions where a branch begins. */
export async function hasForked(session: ServerSession, branches: readonly Branch[]): Promise<boolean> {
  const sequence = sequenceOf(await appliedPosition(session));
  const lastBeat = Number(await session.text(`(SELECT MAX(id) FROM ${HEARTBEAT_TABLE})`));
  return branches.some(({ after, marker }) => sequence > after && lastBeat < marker);
}
