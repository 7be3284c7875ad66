/** Reads the live server's settings that affect a statement's outcome, so that the shadow can use the same ones. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '@holdfast/mariadb/sql';
import { readMigrators, userOf } from '../journal/migrators.ts';
import { readNonDefault, type Variables } from '../connection/server-variables.ts';
import { namesTimeZones, readTimeZone } from './live-time-zone.ts';

export interface LiveSettings {
  readonly database: string;
  /** The SQL that creates a database with the same name, character set and collation. */
  readonly createDatabase: string;
  /** The name of the migrator's account, without its host. */
  readonly user: string;
  /** The host part of the account, such as %. */
  readonly host: string;
  /** For example, 10.11.6-MariaDB-log. */
  readonly version: string;
  /** The variables that the shadow is started with, by name. */
  readonly startOptions: Readonly<Record<string, string>>;
  /** The other variables with non-default values, by name. */
  readonly differences?: Variables;
  /** For example, Europe/Berlin. The default is UTC. */
  readonly timeZone?: string;
  /** The server knows time zones by name. */
  readonly namesTimeZones?: true;
  /** The plugin libraries for engines, types and functions that it has loaded, such as ha_archive.so. */
  readonly libraries?: readonly string[];
  /** The server is a Galera node, so a schema change blocks writes on all nodes. */
  readonly stopsCluster?: true;
  /** The names of the other accounts that have migrated the database. */
  readonly migrators?: readonly string[];
}

/** The variables that must be set at startup, or whose defaults depend on the release. */
const variables = [
  'character_set_server',
  'collation_server',
  'default_storage_engine',
  'explicit_defaults_for_timestamp',
  'innodb_default_row_format',
  'innodb_page_size',
  'innodb_strict_mode',
  'lower_case_table_names',
  'max_allowed_packet',
  'sql_mode',
] as const;

export async function readLiveSettings(connection: Connection, database: string): Promise<LiveSettings> {
  const selected = variables.map((name) => `@@GLOBAL.${name} AS ${name}`).join(', ');
  const [[globals = {}]] = await connection.query<RowDataPacket[]>(`SELECT ${selected}`);
  const [[about = {}]] = await connection.query<RowDataPacket[]>(
    `SELECT VERSION() AS version, CURRENT_USER() AS account, DEFAULT_CHARACTER_SET_NAME AS charset,
       DEFAULT_COLLATION_NAME AS collation FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?`,
    [database],
  );
  const { version, account, charset, collation } = about as Record<string, unknown>;
  const options = variables.map(
    (name) => [name, String((globals as Record<string, unknown>)[name])] as const,
  );
  const user = userOf(String(account));
  const migrators = (await readMigrators(connection, database)).filter((name) => name !== user);
  return {
    database,
    createDatabase: `CREATE DATABASE ${quotedName(database)} CHARACTER SET ${String(charset)} COLLATE ${String(collation)}`,
    user,
    host: String(account).slice(String(account).lastIndexOf('@') + 1),
    version: String(version),
    startOptions: Object.fromEntries(options),
    differences: await readNonDefault(connection, 'server'),
    timeZone: await readTimeZone(connection),
    ...((await namesTimeZones(connection)) ? { namesTimeZones: true } : {}),
    libraries: await readLibraries(connection),
    ...(migrators.length > 0 ? { migrators } : {}),
    ...((await stopsCluster(connection)) ? { stopsCluster: true } : {}),
  };
}

/** Returns the plugins without which a statement would fail, or would create a table with another engine. */
async function readLibraries(connection: Connection): Promise<string[]> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT DISTINCT PLUGIN_LIBRARY AS name FROM information_schema.PLUGINS
     WHERE PLUGIN_STATUS = 'ACTIVE' AND PLUGIN_LIBRARY IS NOT NULL
       AND PLUGIN_TYPE IN ('STORAGE ENGINE', 'DATA TYPE', 'FUNCTION') ORDER BY 1`,
  );
  return rows.map((row) => String(row['name']));
}

/**
 * Returns whether this connection's schema changes use Galera's total order isolation. Every later write, to any table
 * on any node, then waits until the change has finished.
 */
export async function stopsCluster(connection: Connection): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>(
    "SHOW SESSION VARIABLES WHERE Variable_name IN ('wsrep_on', 'wsrep_OSU_method')",
  );
  const values = new Map(rows.map((row) => [String(row['Variable_name']).toLowerCase(), row['Value']]));
  return values.get('wsrep_on') === 'ON' && values.get('wsrep_osu_method') === 'TOI';
}

/** Returns the major and minor version, such as 10.11. Servers of the same series treat schemas alike. */
export function seriesOf(version: string): string {
  return /^\d+\.\d+/.exec(version)?.[0] ?? version;
}
