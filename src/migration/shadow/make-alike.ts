/** Gives a running shadow the live server's plugins and variables. */

import type { Connection } from 'mysql2/promise';
import type { LiveSettings } from './live-settings.ts';

/** Errors are ignored. The statements that need a missing plugin or setting will fail and report it. */
export async function makeAlike(
  connection: Connection,
  { libraries = [], differences = {} }: LiveSettings,
): Promise<void> {
  for (const library of libraries) await attempt(connection, 'INSTALL SONAME ?', library);
  for (const [name, value] of Object.entries(differences))
    await attempt(connection, `SET GLOBAL ${name} = ?`, value);
}

async function attempt(connection: Connection, sql: string, value: string | number): Promise<void> {
  try {
    await connection.query(sql, [value]);
  } catch (error) {
    if ((error as { fatal?: unknown }).fatal === true) throw error;
  }
}
