/** Reaches the database of an application on this machine, through the records in its state folder. */
import { join } from 'node:path';
import { UserError } from '@holdfast/base';
import { readIfThere, writeJson } from '@holdfast/base/files';
import type { DatabaseClient, Target, UrlRequest } from '@holdfast/client';
import { directAccess, loginOf, type SqlAccess } from '@holdfast/client/database';
import { connectionUrl } from '@holdfast/mariadb';
import { FileLeaseStore } from '@holdfast/mariadb-ha/cluster';
import { isMigratorUser } from '@holdfast/mariadb/accounts';
import { isMultiPrimary, requireDatabase, type Database } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { externalUrl, replicaUrlsOf } from '../platform/database/external-database.ts';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import {
  DATABASE_PROXY,
  isDatabaseServer,
  type ProcessRecord,
} from '../platform/processes/process-record.ts';
import { leaseFolder, type StateFolder } from '../platform/state/state-folder.ts';
import { notRunning, type AppFolder } from './app-folder.ts';
import { endInitialDataHold } from '../platform/database/initial-data-hold.ts';

export function machineDatabase(
  { state }: AppFolder,
  target: Target,
  rerunMigrations: () => Promise<void>,
): DatabaseClient {
  return {
    mayLackReasons: false,
    withDetails: (database) => Promise.resolve(database),
    leaseStore: () => Promise.resolve(new FileLeaseStore(leaseFolder(state))),
    url: (request) => urlOf(request, state, target),
    access: (request = {}) => accessOf(request, state, target),
    relay: async (request) =>
      (await import('./database-tunnel.ts')).machineRelay(() => urlOf(request, state, target)),
    async migrationFiles(database) {
      const { app, folder } = await loadApp(target.app, target.cwd);
      const { migrations } = requireDatabase(app, database);
      if (migrations === undefined || migrations.run !== undefined) return undefined;
      return (await import('../lazy/read-migrations.ts')).readMigrations(join(folder, migrations.path));
    },
    rerunMigrations,
    holdMigrationCommand: () => endInitialDataHold(state),
    passwords: async (topology) => {
      const { MachinePasswords } = await import('./passwords.ts');
      return new MachinePasswords({ state, topology, signal: target.interrupted });
    },
    writeRecord: (record) => writeJson(state.databaseRecord, record),
  };
}

async function accessOf(
  { read = false, database: name }: UrlRequest,
  state: StateFolder,
  target: Target,
): Promise<SqlAccess> {
  const { app, folder } = await loadApp(target.app, target.cwd);
  const { database } = app;
  if (database === undefined) throw new UserError('the application has no database');
  if (database.topology !== 'external') {
    await checkStateFolder(state);
    return directAccess(app, await urlOf({ read, login: 'migrator', database: name }, state, target), target);
  }
  const context = { state, folder, shell: target.env };
  const chosen = requireDatabase(app, name);
  // The replicas' URLs name the main database.
  const [replica] = read && chosen.isMain ? await replicaUrlsOf(database, context) : [];
  return directAccess(app, replica ?? (await externalUrl(chosen, context)), target);
}

async function urlOf(request: UrlRequest, state: StateFolder, target: Target): Promise<string> {
  const { app } = await loadApp(target.app, target.cwd);
  const { database } = app;
  if (database === undefined || database.topology === 'external')
    throw new UserError('this application has no database that Holdfast runs');
  const endpoint = await databaseEndpoint(state);
  const { host, port, sessionPort } = endpoint;
  const { read, login } = request;
  const { user, database: name } = loginOf(app, request);
  const account = { user, password: login === undefined ? '' : await passwordOf(state, user, login) };
  // The proxy's record keeps its read port in the field for a process's second port.
  return connectionUrl({
    ...account,
    host,
    port: read === true ? (sessionPort ?? port) : writePort(endpoint, database, account.user),
    database: name,
  });
}

async function passwordOf(state: StateFolder, user: string, name: string): Promise<string> {
  const password = await storedPassword(state, user);
  if (password !== undefined) return password;
  throw new UserError(`the account ${name} does not exist yet. Apply the file: holdfast up`);
}

/** Returns the port on which an account writes. The migrator's connections never spread over several servers. */
export function writePort({ port, primaryPort }: ProcessRecord, database: Database, user: string): number {
  return isMigratorUser(user) && isMultiPrimary(database) ? (primaryPort ?? port) : port;
}

export function storedPassword(state: StateFolder, user: string): Promise<string | undefined> {
  return readIfThere(join(state.generated, 'database', user));
}

/** Returns the process that accepts writes: the proxy if there are several servers. @throws UserError when none runs */
export async function databaseEndpoint(state: StateFolder): Promise<ProcessRecord> {
  const records = (await ownRunningProcesses(state)).map(({ record }) => record);
  const server =
    records.find(({ id }) => id === DATABASE_PROXY) ?? records.find(({ id }) => isDatabaseServer(id));
  if (server === undefined) throw await notRunning({ state });
  return server;
}
