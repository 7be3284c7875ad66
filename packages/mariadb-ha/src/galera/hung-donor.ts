/**
 * A Galera donor pauses briefly at the end of a clone or a base backup. It can hang forever at that moment, and block all writes
 * (seen with MariaDB 10.11.19):
 *
 * - The pause waits for a schema change that has begun, which in turn waits for the backup's lock. Then the backup is given up.
 * - Another server joins or leaves. Killing the donor is the only remedy, and loses no acknowledged write.
 */
import { sleep } from '@holdfast/base';
import type { ServerSession } from '@holdfast/mariadb';
import { killConnections, processList } from '../cluster/connections.ts';
import type { MemberServer } from '../cluster/member.ts';
import type { GaleraDependencies } from './dependencies.ts';

/** Both values are in ms. A deadlock has to end well before the failover timeout. */
const POLL_INTERVAL = 100;
const RESPONSE_TIMEOUT = 5_000;
/** How long a clone may block commits, in seconds. */
const MAX_BLOCKED_SECONDS = 15;

const PAUSING = `SELECT ID AS id, TIME AS seconds, STATE = 'Waiting for backup lock' AS isEarly
  FROM information_schema.PROCESSLIST WHERE INFO LIKE 'BACKUP STAGE BLOCK_COMMIT%'`;
/** Its state is no criterion, because it does not always show the wait, and the pause also waits for one that is running. */
const SCHEMA_CHANGE = `INFO RLIKE '(?i)(^|[^[:alnum:]_])(ALTER|CREATE|DROP|RENAME|TRUNCATE|GRANT|REVOKE|OPTIMIZE|ANALYZE|REPAIR|FLUSH|PASSWORD)[[:space:]]'`;

/** Frees or kills the server if a backup hangs it. Runs until the signal is aborted. */
export async function guardDonor(
  server: MemberServer,
  { admin, log }: Pick<GaleraDependencies, 'admin' | 'log'>,
  signal: AbortSignal,
): Promise<void> {
  const session = await server.connect(admin, RESPONSE_TIMEOUT).catch(() => undefined);
  if (session === undefined) return;
  // The server stays paused even if the backup is killed. So once a pause has begun, it is watched until it ends, despite the signal.
  for (let isPausing = false; isPausing || !signal.aborted;) {
    await sleep(POLL_INTERVAL);
    const [pause] = await session.rows(PAUSING).catch(() => []);
    const wasPausing: boolean = isPausing;
    isPausing = pause !== undefined;
    // A pause that ends by itself is too short to be seen twice.
    if (pause === undefined || !wasPausing) continue;
    if (Number(pause['seconds']) > MAX_BLOCKED_SECONDS) {
      log('kills its server: a clone of its data has blocked all writes', 'error');
      server.kill();
      break;
    }
    if (pause['isEarly'] === 1) continue;
    if (await yieldToSchemaChange(session, Number(pause['id'])).catch(() => false))
      log('has aborted a clone or base backup, because a schema change was waiting for it', 'warn');
  }
  session.close();
}

/** @returns whether a schema change was waiting */
async function yieldToSchemaChange(session: ServerSession, backup: number): Promise<boolean> {
  if ((await processList(session, SCHEMA_CHANGE)).length === 0) return false;
  await killConnections(session, [backup]);
  const modes = (await session.text('@@GLOBAL.wsrep_mode')).split(',');
  const setModes = (to: readonly string[]): Promise<unknown> =>
    session.rows('SET GLOBAL wsrep_mode = ?', [to.join()]);
  // Without this mode a schema change ignores backup locks. The server looks at it again when another wait for that lock ends.
  await setModes(modes.filter((mode) => mode !== 'BF_ABORT_MARIABACKUP'));
  try {
    await session.run('SET STATEMENT max_statement_time = 0.01 FOR BACKUP STAGE START', 'BACKUP STAGE END');
  } catch {
    // The wait is meant to time out.
  }
  await setModes(modes);
  return true;
}
