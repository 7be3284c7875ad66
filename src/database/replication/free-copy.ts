/**
 * Writes that wait for an acknowledgement hold a copy of the data up, and without this copy nobody may ever acknowledge them: their
 * connections are ended then. MariaDB commits in groups, of which one connection waits for all. When that one is ended, the others
 * are told that they are committed, though no replica has them. So they are ended before it.
 */
import { sleep } from '../../base/sleep.ts';
import { end } from './member-server.ts';
import type { Row, ServerSession } from './server-session.ts';

const LOOK_INTERVAL = 100;
/** So many looks a standby has to acknowledge what is in the way. */
const PATIENCE = 10;

export interface CopyGiver {
  /** The account that makes the copy. */
  readonly admin: string;
  /** A standby either acknowledges or is dismissed. While it is named, it may take over without what is let through here. */
  readonly hasStandby: () => boolean;
}

/** Until the signal is aborted. @throws when the connection is lost */
export async function freeCopy(
  server: ServerSession,
  { admin, hasStandby }: CopyGiver,
  signal: AbortSignal,
): Promise<void> {
  for (let heldUp = 0; !signal.aborted;) {
    const statements = await server.rows(
      `SELECT ID AS id, USER AS user, STATE AS state, INFO LIKE 'BACKUP STAGE BLOCK%' AS copies
       FROM information_schema.PROCESSLIST WHERE INFO IS NOT NULL AND COMMAND <> 'Killed'`,
    );
    const writes = inTheWay(statements, admin);
    heldUp = writes.length === 0 ? 0 : heldUp + 1;
    const copy = statements.filter(({ copies }) => copies === 1).map(({ id }) => Number(id));
    if (!hasStandby()) await end(server, writes);
    // The copy's lock also keeps a dead standby from being dismissed. It is asked for again.
    else if (heldUp > PATIENCE) await end(server, copy);
    await sleep(LOOK_INTERVAL, signal);
  }
}

/** The connections to be ended, in their order. A statement in any state may be about to join a group, unless the copy keeps it out. Pure. */
export function inTheWay(statements: readonly Row[], admin: string): number[] {
  const waitingFor = (what: string): Row[] =>
    statements.filter(({ state }) => String(state).startsWith(`Waiting for ${what}`));
  const [leaders, keptOut] = [waitingFor('semi-sync ACK'), waitingFor('backup lock')];
  if (leaders.length === 0 || keptOut.length === 0) return [];
  const followers = statements.filter(
    (one) =>
      !leaders.includes(one) &&
      !keptOut.includes(one) &&
      (one['user'] !== admin || one['state'] === 'Commit'),
  );
  return [...followers, ...leaders].map(({ id }) => Number(id));
}
