/**
 * A control: a typical migrator that records each statement only after running it. It shows that the kill tests would
 * catch that.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { MigrationSet } from '../src/files/migration-set.ts';

/** Thrown to simulate a kill. */
export class Killed extends Error {}

/** Applies `set` over `connection`. `mayGoOn` is called after every step, and false simulates a kill. */
export async function migrateCarelessly(
  connection: Connection,
  set: MigrationSet,
  mayGoOn: () => boolean,
): Promise<void> {
  const step = async (sql: string, values: readonly (string | number)[] = []): Promise<RowDataPacket[]> => {
    const [rows] = await connection.query<RowDataPacket[]>(sql, [...values]);
    if (!mayGoOn()) throw new Killed();
    return rows;
  };
  await step(
    'CREATE TABLE IF NOT EXISTS holdfast_migration (version VARCHAR(100), statement INT, state VARCHAR(10))',
  );
  for (const { version, statements } of set.files) {
    for (const { sql, index } of statements) {
      const key = [version, index];
      const done = await step('SELECT 1 FROM holdfast_migration WHERE version = ? AND statement = ?', key);
      if (done.length > 0) continue;
      await step(sql);
      await step("INSERT INTO holdfast_migration VALUES (?, ?, 'applied')", key);
    }
  }
}
