/** `database`: the servers of the application's database, their addresses, and who takes writes. */
import { join } from 'node:path';
import { UserError } from '../../base/errors.ts';
import { loadApp } from '../../app/load.ts';
import { hasSeveralServers } from '../../app/several-servers.ts';
import { migratorUser, serviceUser } from '../../database/accounts.ts';
import type { Status } from '../../controller/status.ts';
import { connectionUrl } from '../../database/connection-url.ts';
import { needsOperator } from '../../database/recovery/data-report.ts';
import { FileLeaseStore } from '../../database/replication/file-lease-store.ts';
import type { Lease } from '../../database/replication/lease.ts';
import type { LeaseStore } from '../../database/replication/lease-store.ts';
import { outlook, type Outlook } from '../../database/replication/outlook.ts';
import type { DatabaseMember } from '../../platform/observation.ts';
import { readIfThere } from '../../base/files.ts';
import { DATABASE_PROXY, isDatabaseServer } from '../../platform/machine/process-record.ts';
import { leaseFolder, type StateFolder } from '../../platform/machine/state-folder.ts';
import { survivors } from '../../platform/machine/survivors.ts';
import type { UrlOptions } from './database-options.ts';
import { progressOf, unreplicatedRows } from './member-words.ts';
import { EXIT_FAILED, print, printJson } from '../output.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';
import { controlOf, notRunning, placeOf, requireRunning } from '../verb-context.ts';

/** @returns 0 when a failover would be quick and lose nothing if the primary failed now */
export async function databaseStatus(options: CommonOptions, context: VerbContext): Promise<number> {
  const database = await statusOf(options, context);
  const lease = hasSeveralServers(database) ? await leaseOf(options, context) : undefined;
  const { sentence, isSafe, failoverSeconds } = outlookOf(database, lease);
  if (options.json === true) {
    const standby = lease && { standby: lease.standby?.id ?? null };
    printJson(context, { ...database, ...standby, isSafe, failoverSeconds, outlook: sentence });
  } else for (const line of [...(database.members ?? []).map(memberLine), sentence]) print(context, line);
  return isSafe ? 0 : EXIT_FAILED;
}

/** The members' own reports are newer than the lease, which names a standby that has stopped until the primary replaces it. */
function outlookOf({ topology, members = [] }: Status['database'], lease: Lease | undefined): Outlook {
  if (unreplicatedRows(members).length > 0)
    return {
      sentence: 'A failover would lose the rows of tables that are not replicated: see the warnings.',
      isSafe: false,
    };
  const standby = members.find(({ id }) => id === lease?.standby?.id);
  const isDown = lease !== undefined && standby !== undefined && standby.state !== 'ready';
  return outlook(topology, isDown ? { ...lease, standby: null } : lease, standby?.behind);
}

export async function statusOf(options: CommonOptions, context: VerbContext): Promise<Status['database']> {
  const control = await controlOf(options, context);
  const status = await control.status().catch(requireRunning(options, context));
  if (status === undefined || status.database.topology === 'none')
    throw new UserError('the application has no database');
  const { database } = status;
  if (options.context === undefined) return database;
  return (await import('./cluster-database.ts')).clusterDatabase(database, options, context);
}

function memberLine(member: DatabaseMember): string {
  const { id, role, state, address = '', problem, warnings = [] } = member;
  const line =
    `${id.padEnd(12)} ${role.padEnd(8)} ${state.padEnd(9)} ${address} ${progressOf(member)}`.trimEnd();
  // The outlook says once for all members why they are blocked.
  const notes = [
    ...(problem === undefined || needsOperator(problem) ? [] : [problem]),
    ...warnings.map((text) => `warning: ${text}`),
  ];
  return [line, ...notes].join('\n  ');
}

/** Prints the database's URL. With `--login` it includes the user and password. */
export async function databaseUrl(options: UrlOptions, context: VerbContext): Promise<number> {
  const url = (await urlOf(options, context)).replace('//@', '//');
  if (options.json === true) printJson(context, { url });
  else print(context, url);
  return 0;
}

async function urlOf(options: UrlOptions, context: VerbContext): Promise<string> {
  if (options.context !== undefined)
    return (await import('./cluster-database.ts')).clusterDatabaseUrl(options, context);
  const { app, folder } = await loadApp(options.app, context.cwd);
  const { state } = await placeOf({ ...options, app: folder }, context);
  const { database } = app;
  if (database === undefined || database.topology === 'external')
    throw new UserError('Holdfast runs no database of this application');
  const records = (await survivors(state)).map(({ record }) => record);
  const server =
    records.find(({ id }) => id === DATABASE_PROXY) ?? records.find(({ id }) => isDatabaseServer(id));
  if (server === undefined) throw await notRunning({ state });
  const port = options.read === true ? (server.sessionPort ?? server.port) : server.port;
  const login =
    options.login === undefined ? { user: '', password: '' } : await loginOf(state, options.login);
  return connectionUrl({ ...login, host: server.host, port, database: database.name });
}

async function loginOf(state: StateFolder, name: string): Promise<{ user: string; password: string }> {
  const user = name === 'migrator' ? migratorUser : serviceUser(name);
  const password = await readIfThere(join(state.generated, 'database', user));
  if (password !== undefined) return { user, password };
  throw new UserError(`--login is a service or migrator, not "${name}"`);
}

/** Of a database with several servers: who takes writes, and who may follow. */
export async function leaseOf(options: CommonOptions, context: VerbContext): Promise<Lease> {
  return (await storeOf(options, context)).read(context.interrupted);
}

export async function storeOf(options: CommonOptions, context: VerbContext): Promise<LeaseStore> {
  if (options.context !== undefined)
    return (await import('./cluster-database.ts')).clusterLease(options, context);
  return new FileLeaseStore(leaseFolder((await placeOf(options, context)).state));
}
