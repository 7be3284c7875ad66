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
/** After this many ms, the session checks whether its server is still the right one. */
const PATIENCE = 250;
/** The count of groups costs the server three times as much as the locks, so it is read only from this round on. */
const COUNTS_FROM = 3;

/**
 * Returns whether the commits that were in progress at the call have ended.
 * @throws ServerLost
 */
export async function awaitPendingCommits(primary: ServerConnection): Promise<boolean> {
  const startedAt = performance.now();
  let pending = await committing(primary);
  let firstGroups: number | undefined;
  for (let round = 1; pending.size > 0; round += 1) {
    const waited = performance.now() - startedAt;
    if (waited > PATIENCE && round > COUNTS_FROM + 1) return false;
    // The pauses grow with the time that has passed, so a busy primary gets few questions.
    await sleep(Math.min(Math.ceil(waited), PATIENCE / 4));
    pending = pending.intersection(await committing(primary));
    if (pending.size === 0 || round < COUNTS_FROM) continue;
    // A connection that commits all the time may never be seen without the lock.
    const groups = Number((await primary.row(GROUPS))[1]);
    firstGroups ??= groups;
    if (groups >= firstGroups + MOST_PENDING_GROUPS) break;
  }
  return true;
}

/** A build of MariaDB without the plugin cannot tell. */
async function committing(primary: ServerConnection): Promise<Set<string | null>> {
  const rows = await primary.rows(COMMITTING).catch((error: unknown) => {
    if (error instanceof ServerError && error.code === UNKNOWN_TABLE) return [];
    throw error;
  });
  return new Set(rows.flat());
}
