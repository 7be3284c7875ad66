/** Creates or alters one of the migrator's own tables. On Galera the first run meets the clones of a new cluster. */
import type { Connection } from 'mysql2/promise';
import { retryWhilePaused } from '@holdfast/mariadb';

export function changeOwnTable(connection: Connection, sql: string): Promise<void> {
  return retryWhilePaused(() => connection.query(sql));
}
