/**
 * A server of a Galera cluster stands still at the end of a copy of its data for a moment. When another one joins or ends just then, it
 * may stand still for ever (seen with MariaDB 10.11.19), and all writes with it. It can only be ended; nothing acknowledged is lost by that.
 */
import { sleep } from '../../base/sleep.ts';
import type { MemberParts, MemberServer } from '../replication/member-parts.ts';

/** In ms. */
const LOOK_INTERVAL = 1_000;
const ANSWER_TIMEOUT = 5_000;
/** How long writes may wait for a copy; s. */
const MOST = 15;

const STUCK = `SELECT ID FROM information_schema.PROCESSLIST
  WHERE INFO LIKE 'BACKUP STAGE BLOCK_COMMIT%' AND TIME > ${MOST}`;

/** Looks after the server until the signal is aborted. */
export async function endStuck(
  server: MemberServer,
  { admin, log }: Pick<MemberParts, 'admin' | 'log'>,
  signal: AbortSignal,
): Promise<void> {
  const session = await server.connect(admin, ANSWER_TIMEOUT).catch(() => undefined);
  if (session === undefined) return;
  while (!signal.aborted) {
    await sleep(LOOK_INTERVAL, signal);
    const rows = await session.rows(STUCK).catch(() => []);
    if (rows.length === 0) continue;
    log('ends its server: a copy of its data has stopped all writes');
    server.kill();
    break;
  }
  session.close();
}
