/** Creates or alters one of the migrator's own tables. On Galera the first run meets the clones of a new cluster. */
import type { Connection } from 'mysql2/promise';
import { pollUntil } from '../../base/poll.ts';
import { isPausedByCopy } from '../../database/server-error.ts';

/** This outlasts a pause, because a donor that pauses for more than 15 s is restarted. */
const WAIT = { interval: 200, timeout: 20_000 };

export async function changeOwnTable(connection: Connection, sql: string): Promise<void> {
  let refusal: unknown;
  const attempt = async (): Promise<boolean> => {
    try {
      await connection.query(sql);
      return true;
    } catch (error) {
      if (!isPausedByCopy(error)) throw error;
      refusal = error;
      return false;
    }
  };
  if (!(await pollUntil(attempt, WAIT))) throw refusal;
}
