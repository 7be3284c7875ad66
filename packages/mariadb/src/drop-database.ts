/** Drops a database that the file no longer names. Its own migrator has gone by then, so the main one calls a procedure. Pure. */
import { hexText } from './sql/quote.ts';

export const DROP_PROCEDURE = 'mysql.holdfast_drop_database';

export function dropDatabaseSql(database: string): string {
  return `CALL ${DROP_PROCEDURE}(${hexText(database)})`;
}
