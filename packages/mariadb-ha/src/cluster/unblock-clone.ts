/**
 * Prevents a deadlock on the donor. Writes that wait for a semi-synchronous acknowledgement block the clone, and
 * without the clone no replica may ever acknowledge them, so their connections are killed.
 *
 * MariaDB commits in groups, in which one leader waits for all. If the leader is killed first, the followers are told
 * that they committed although no replica has their writes. So the followers are killed before the leader.
 */
import { sleep } from '@holdfast/base';
import type { ServerRow, ServerSession } from '@holdfast/mariadb';
import { killConnections } from './connections.ts';

const POLL_INTERVAL = 100;
/** The number of polls that a standby gets to acknowledge the blocking writes. */
const STANDBY_POLLS = 10;

export interface DonorOptions {
  /** The account that runs the backup. */
  readonly admin: string;
  /**
   * A standby either acknowledges or is dismissed. While the lease names one, no write may be released, because the
   * standby could take over without it.
   */
  readonly hasStandby: () => boolean;
}

/**
 * Runs until the signal is aborted.
 * @throws if the connection is lost
 */
export async function unblockClone(
  server: ServerSession,
  { admin, hasStandby }: DonorOptions,
  signal: AbortSignal,
): Promise<void> {
  for (let heldUp = 0; !signal.aborted;) {
    const statements = await server.rows(
      `SELECT ID AS id, USER AS user, STATE AS state, INFO LIKE 'BACKUP STAGE BLOCK%' AS isBackup
       FROM information_schema.PROCESSLIST WHERE INFO IS NOT NULL AND COMMAND <> 'Killed'`,
    );
    const writes = blockingConnections(statements, admin);
    heldUp = writes.length === 0 ? 0 : heldUp + 1;
    const backups = statements.filter(({ isBackup }) => isBackup === 1).map(({ id }) => Number(id));
    if (!hasStandby()) await killConnections(server, writes);
    // The backup lock also prevents a dead standby from being dismissed, so the backup is killed. The recipient
    // retries.
    else if (heldUp > STANDBY_POLLS) await killConnections(server, backups);
    await sleep(POLL_INTERVAL, signal);
  }
}

/**
 * Returns the connections to kill, in order. A statement in any state may be about to join a commit group, unless it is
 * waiting for the backup lock. Pure.
 */
export function blockingConnections(statements: readonly ServerRow[], admin: string): number[] {
  const waitingFor = (what: string): ServerRow[] =>
    statements.filter(({ state }) => String(state).startsWith(`Waiting for ${what}`));
  const leaders = waitingFor('semi-sync ACK');
  const keptOut = waitingFor('backup lock');
  if (leaders.length === 0 || keptOut.length === 0) return [];
  const followers = statements.filter(
    (one) =>
      !leaders.includes(one) &&
      !keptOut.includes(one) &&
      (one['user'] !== admin || one['state'] === 'Commit'),
  );
  return [...followers, ...leaders].map(({ id }) => Number(id));
}
