/**
 * Keeps `migrations.run` apart from a clone or base backup of the same Galera server. The server rejects schema changes at the end of a
 * copy, and a machine does not repeat a command that has failed.
 */
import { pollUntil } from '@holdfast/base';

const TAKE = "SELECT 1 FROM DUAL WHERE GET_LOCK('holdfast_donor', 0)";
/** The wait is limited, so that a long copy does not hold up a release, nor a long migration a clone. */
const WAIT = { interval: 200, timeout: 60_000 };

/** The lock ends with the session. After the timeout, the caller continues without it. */
export async function takeDonorLock(
  rows: (sql: string) => Promise<readonly unknown[]>,
  signal: AbortSignal,
): Promise<void> {
  await pollUntil(async () => (await rows(TAKE)).length > 0, { ...WAIT, signal });
  signal.throwIfAborted();
}
