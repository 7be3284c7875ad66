/** How a connection to the database is given up. */
import type { Connection } from 'mysql2/promise';
import { sleep } from '../base/sleep.ts';

/** How long the server has to say goodbye; ms. */
const PATIENCE = 1_000;

/** A proxy in between may keep a connection open whose server has gone: nobody waits for that. */
export async function leaveDatabase(connection: Connection | undefined): Promise<void> {
  if (connection === undefined) return;
  await Promise.race([connection.end().catch(() => undefined), sleep(PATIENCE, undefined, { ref: false })]);
  connection.destroy();
}
