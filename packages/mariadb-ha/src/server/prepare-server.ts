/** Prepares a server's start: initializes or upgrades its data, and writes its option and account files. */
import { writeFile } from 'node:fs/promises';
import { relative } from 'node:path';
import { replaceFile } from '@holdfast/base/files';
import { requireProgram } from '@holdfast/base/processes';
import { makeGroupCertificate, SYNC_TABLE_PRIVILEGES } from '@holdfast/mariadb/accounts';
import { compareSeries, programVersion, type ServerVersion } from '@holdfast/mariadb/installation';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { proxyRoutinesSql } from '@holdfast/sql-proxy/agent';
import { continueSequence, noteUnloggedStart } from '../backup/binlog-files.ts';
import { emptyTemporaryFolder, initialiseDataFolder } from './data-folder.ts';
import { serverConfig, serverPaths, type ServerConfigOptions } from './server-config.ts';
import { createSparseGcache } from '../storage/gcache.ts';
import { recordGap } from '../recovery/find-gap.ts';
import { recoverWithBinlog } from './binlog-recovery.ts';
import { formerDefaults, needsUpgrade, upgradeData } from './upgrade-data.ts';
import { volumeOf } from './volume.ts';
import { hasPositionTable, POSITION_TABLE } from '../site/fence.ts';
import { accountsSql } from '../accounts/accounts-sql.ts';
import {
  anyHost,
  databasesOf,
  localHosts,
  type AccountHosts,
  type DatabaseAccounts,
} from '../accounts/database-accounts.ts';
import { dropProcedureSql } from '../accounts/drop-procedure.ts';
import { accessIn, serverLimits } from '../accounts/account-limits.ts';
import { tablePrivilegesSql } from '../accounts/table-privileges.ts';
import { claimData, selectSeries } from '../programs/data-version.ts';
import { presentRedoLog, redoLogSize } from '../programs/redo-log.ts';
import type { ServerCommand } from './server-process.ts';
import type { ToolEnvironment } from '../programs/tools.ts';
import { givenSettingsFile } from '../settings/live-settings.ts';
import { globalVariables } from '../settings/default-settings.ts';
import { initFileSql } from '../settings/setting-syntax.ts';
import { restartSettings } from '../settings/restart-settings.ts';
import { erasureSql } from '../accounts/erasure-procedure.ts';

/** The settings that never change. With a `bindAddress`, accounts may log in from other hosts. */
export type ServerLocation = Pick<
  ServerConfigOptions,
  'folder' | 'scratch' | 'socketPath' | 'bindAddress'
> & {
  /** The directories to search for programs, in the format of PATH. */
  readonly searchPath: string;
};

/** The settings that may change between starts. The accounts and dynamic variables may also change while the server runs. */
export type DesiredServer = Pick<
  ServerConfigOptions,
  'port' | 'memory' | 'replication' | 'galera' | 'settings' | 'isArchived' | 'startsFenced'
> & {
  readonly accounts: DatabaseAccounts;
  /** Whether maintenance holds the scheduled events. */
  readonly holdsEvents?: boolean | undefined;
  /** `database.upgradeTo`, if the file sets it. */
  readonly upgradeTo?: string | undefined;
};

/** @throws UserError if MariaDB is not installed, or its series may not use the data */
export async function prepareServer(
  location: ServerLocation,
  desired: DesiredServer,
  signal: AbortSignal,
): Promise<{ readonly command: ServerCommand; readonly version: ServerVersion }> {
  const { folder, searchPath } = location;
  await selectSeries(folder, { upgradeTo: desired.upgradeTo });
  const program = requireProgram('mariadbd', searchPath);
  const version = await programVersion(program);
  await claimData(folder, version, desired.upgradeTo);
  const { data } = serverPaths(folder);
  await initialiseDataFolder({ folder: data, searchPath, signal });
  const temporary = await emptyTemporaryFolder(folder);
  await recoverAndUpgrade(data, { ...desired, version }, { searchPath, scratch: temporary }, signal);
  await prepareBinlog(data, desired);
  const volume = (await volumeOf(folder)) ?? { size: 0, free: 0 };
  const volumeSize = volume.size;
  if (desired.galera !== undefined) await createSparseGcache(data, volumeSize);
  const { paths, defaultsFile, args } = serverConfig({
    ...location,
    ...desired,
    volumeSize,
    redoLog: redoLogSize(desired.memory, volume, presentRedoLog(data)),
    formerDefaults: formerDefaults(data, version),
    hasOwnCertificate: await prepareCertificate(location, desired, version),
    // The path is relative to the data directory, so that it keeps working if the folder is moved.
    temporary: relative(data, temporary),
    runsAsRoot: process.getuid?.() === 0,
  });
  await writeFile(paths.defaults, defaultsFile, { mode: 0o600 });
  const accounts = accountsSql(limitedAccounts(desired), hostsOf(location));
  // Each server has its own accounts, so these statements are neither replicated nor archived.
  const own = `SET SESSION sql_log_bin = 0;\n${desired.galera === undefined ? '' : `${WSREP_OFF};\n`}`;
  // A connection keeps the privileges on the database that it started with, so they are narrowed before the first one is accepted.
  const routines = [...routinesSql(limitedAccounts(desired), hostsOf(location)), SYNC_TABLE_PRIVILEGES];
  const variables = variablesOf(desired);
  // Without the fence the application writes, after which a position in the archive would be wrong.
  const unfenced =
    desired.startsFenced !== true && hasPositionTable(data) ? [`DELETE FROM ${POSITION_TABLE}`] : [];
  const statements = [...routines, ...unfenced, ...initFileSql(variables)];
  await writeFile(paths.accounts, `${own}${accounts}${statements.join(';\n')};\n`, { mode: 0o600 });
  const given = { ...restartSettings(desired.settings), ...variables };
  await replaceFile(givenSettingsFile(location), JSON.stringify(given));
  return { command: { program, args, port: desired.port }, version };
}

async function recoverAndUpgrade(
  data: string,
  { version, replication, memory }: DesiredServer & { readonly version: ServerVersion },
  tools: ToolEnvironment,
  signal: AbortSignal,
): Promise<void> {
  const isUpgrade = needsUpgrade(data, version);
  if (replication?.isAgentsFirst === true) await recordGap(data, memory, tools, signal);
  if (replication === undefined || isUpgrade) await recoverWithBinlog(data, tools, signal, replication);
  if (isUpgrade) await upgradeData(data, version, tools, signal);
}

async function prepareBinlog(
  data: string,
  { replication, galera, isArchived }: DesiredServer,
): Promise<void> {
  if (replication !== undefined) return;
  if (isArchived !== true) await noteUnloggedStart(data);
  else if (galera !== undefined) await continueSequence(data);
}

/**
 * From 11.4 on, a server without a certificate generates an RSA key at each start, which takes a second of CPU or
 * more, and delays its recovery from a crash. An elliptic-curve key is cheap. An older server needs one only to encrypt
 * connections from other hosts.
 * @returns whether the server has got one
 */
async function prepareCertificate(
  { folder, scratch, bindAddress }: ServerLocation,
  { replication, galera }: DesiredServer,
  version: ServerVersion,
): Promise<boolean> {
  const hasGroupCertificate = galera !== undefined || replication !== undefined;
  if (hasGroupCertificate || (bindAddress === undefined && compareSeries(version, '11.4') < 0)) return false;
  await writeFile(serverPaths(folder, scratch).certificate, makeGroupCertificate(), { mode: 0o600 });
  return true;
}

/** Returns the variables that the server gets by `SET GLOBAL`. */
export function variablesOf({
  accounts,
  memory,
  settings,
  replication,
  galera,
  startsFenced,
  holdsEvents,
}: DesiredServer): DatabaseSettings {
  return {
    max_connections: String(serverLimits(accounts, settings).maxConnections),
    ...globalVariables({
      memory,
      settings,
      startsFenced,
      holdsEvents,
      isMember: (replication ?? galera) !== undefined,
    }),
  };
}

/** Returns the accounts with the limits and the databases that follow from the settings. */
export function limitedAccounts({ accounts, settings }: DesiredServer): DatabaseAccounts {
  const access = accessIn(settings);
  return { ...accounts, limits: serverLimits(accounts, settings).limits, ...(access && { access }) };
}

/** On Galera, this keeps the session's later statements local to this server. */
export const WSREP_OFF = 'SET SESSION wsrep_on = OFF';

/** Returns the hosts from which accounts may log in. */
export function hostsOf({ bindAddress }: ServerLocation): AccountHosts {
  return bindAddress === undefined ? localHosts : anyHost;
}

/** Returns the single-line statements, for the administrator, that create Holdfast's stored procedures. */
export function routinesSql(accounts: DatabaseAccounts, hosts: AccountHosts): string[] {
  return [
    ...tablePrivilegesSql(accounts, hosts),
    ...erasureSql(hosts),
    ...dropProcedureSql(hosts),
    ...proxyRoutinesSql(databasesOf(accounts)),
  ];
}
