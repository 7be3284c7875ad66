/**
 * The way back from a replica. A replica can apply a transaction while the primary still waits for the standby's acknowledgement. A session
 * that has seen it there must not read on the primary before that has committed it too. So it waits for every commit that is in progress.
 */
import { sleep } from '@holdfast/base';
import { ServerError } from '../protocol/packets.ts';
import type { ServerConnection } from '../server-connection.ts';

/** A transaction has this lock from before it is logged until it is visible. The locks of a schema change make readers wait anyway. */
const COMMITTING = `SELECT THREAD_ID FROM information_schema.METADATA_LOCK_INFO WHERE LOCK_MODE = 'MDL_BACKUP_COMMIT' LIMIT 100000`;
const UNKNOWN_TABLE = 1109;
const GROUPS = "SHOW STATUS LIKE 'Binlog_group_commits'";
/** A replica can have at most this many groups that the primary has not committed: one awaits its acknowledgement, and one is behind that. */
const MOST_PENDING_GROUPS = 2;
/** The pauses between the questions, in ms. After the last, the session checks whether its server is still the right one. */
const PAUSES = [1, 1, 2, 2, 4, 8, 16, 32, 64, 128];

/**
 * Returns whether the commits that were in progress at the call have ended.
 * @throws ServerLost
 */
export async function awaitPendingCommits(primary: ServerConnection): Promise<boolean> {
  let pending = await committing(primary);
  let firstGroups: number | undefined;
  for (const [round, pause] of PAUSES.entries()) {
    if (pending.size === 0) return true;
    await sleep(pause);
    pending = pending.intersection(await committing(primary));
    // A connection that commits all the time may never be seen without the lock.
    if (pending.size === 0 || round === 0) continue;
    const groups = Number((await primary.row(GROUPS))[1]);
    firstGroups ??= groups;
    if (groups >= firstGroups + MOST_PENDING_GROUPS) return true;
  }
  return pending.size === 0;
}

/** A build of MariaDB without the plugin cannot tell. */
async function committing(primary: ServerConnection): Promise<Set<string | null>> {
  const rows = await primary.rows(COMMITTING).catch((error: unknown) => {
    if (error instanceof ServerError && error.code === UNKNOWN_TABLE) return [];
    throw error;
  });
  return new Set(rows.flat());
}
