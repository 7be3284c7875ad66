/**
 * A Galera donor pauses briefly at the end of a clone. If another server joins or leaves at that moment, the donor can
 * hang forever and block all writes (seen with MariaDB 10.11.19). Killing it is the only remedy, and loses no
 * acknowledged write.
 */
import { sleep } from '../../base/sleep.ts';
import type { MemberServer } from '../cluster/member.ts';
import type { GaleraDependencies } from './dependencies.ts';

/** Both values are in ms. */
const POLL_INTERVAL = 1_000;
const RESPONSE_TIMEOUT = 5_000;
/** How long a clone may block commits, in seconds. */
const MAX_BLOCKED_SECONDS = 15;

const STUCK = `SELECT ID FROM information_schema.PROCESSLIST
  WHERE INFO LIKE 'BACKUP STAGE BLOCK_COMMIT%' AND TIME > ${MAX_BLOCKED_SECONDS}`;

/** Kills the server if a clone hangs it. Runs until the signal is aborted. */
export async function killHungDonor(
  server: MemberServer,
  { admin, log }: Pick<GaleraDependencies, 'admin' | 'log'>,
  signal: AbortSignal,
): Promise<void> {
  const session = await server.connect(admin, RESPONSE_TIMEOUT).catch(() => undefined);
  if (session === undefined) return;
  while (!signal.aborted) {
    await sleep(POLL_INTERVAL, signal);
    const rows = await session.rows(STUCK).catch(() => []);
    if (rows.length === 0) continue;
    log('kills its server: a clone of its data has blocked all writes', 'error');
    server.kill();
    break;
  }
  session.close();
}
