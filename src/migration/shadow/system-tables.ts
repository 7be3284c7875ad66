/** Generates a shadow's bootstrap SQL: the system tables, the migrator's accounts and time zones. */
import { access, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { textLiteral } from '../lint/replay/execute-text.ts';
import { OperationError } from '../../base/errors.ts';
import { offsetChanges } from '../../database/time-zones/offset-changes.ts';
import { timeZoneTables } from '../../database/time-zones/zone-tables.ts';
import type { LiveSettings } from './live-settings.ts';
import { timeZonesIn } from './named-time-zones.ts';

/** Where Debian's and MariaDB's packages keep the SQL for the system tables, relative to the program. */
const shareFolders = ['../share/mysql', '../share/mariadb', '../share'];
/** The file's name from 11.0 on, and before that. */
const systemTableFiles = ['mariadb_system_tables.sql', 'mysql_system_tables.sql'];

/** Returns the SQL with one statement per line, as the server's bootstrap mode expects. */
export async function systemTables(
  program: string,
  { user, host, namesTimeZones, differences = {} }: LiveSettings,
  named: readonly string[],
): Promise<string> {
  const accounts = ['localhost', host].map(
    (host) =>
      `REPLACE INTO global_priv VALUES (${textLiteral(host)}, ${textLiteral(user)}, ${textLiteral(allPrivileges)});`,
  );
  const tables = await readFile(await systemTableFile(program), 'utf8');
  const known = namesTimeZones ? timeZonesIn([], [differences['time_zone'], ...named]) : [];
  const zones = timeZoneTables(known.map((name) => ({ names: [name], changes: offsetChanges(name) })));
  return ['CREATE DATABASE IF NOT EXISTS mysql;', 'USE mysql;', tables, ...accounts, ...zones, ''].join('\n');
}

async function systemTableFile(program: string): Promise<string> {
  const folders = shareFolders.map((share) => join(dirname(program), share));
  for (const file of folders.flatMap((folder) => systemTableFiles.map((name) => join(folder, name)))) {
    const found = await access(file).then(
      () => true,
      // The file may be in one of the other folders.
      () => false,
    );
    if (found) return file;
  }
  throw new OperationError(`the file ${systemTableFiles.join(' or ')} is not beside ${program}`);
}

/** The account has no password, because only this OS user can reach the socket. */
const allPrivileges =
  '{"access":18446744073709551615,"plugin":"mysql_native_password","authentication_string":""}';
