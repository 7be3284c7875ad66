/**
 * Resolves an application's database on a machine: its servers and ports, its accounts, and the URLs for the services.
 */
import { rm } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { defined, nonEmpty, UserError } from '@holdfast/base';
import { readIfThere, writeFileSafely } from '@holdfast/base/files';
import { hostAndPort } from '@holdfast/base/network';
import { requireProgram } from '@holdfast/base/processes';
import { connectionUrl, parseConnectionUrl } from '@holdfast/mariadb';
import {
  applicationAccounts,
  PREVIOUS_PREFIX,
  GROUP_CERTIFICATE,
  heartbeatUser,
  NEXT_PREFIX,
  PASSWORD_BYTES,
  replicaUser,
  type DatabaseAccounts,
} from '@holdfast/mariadb-ha/accounts';
import { checkResize, requireGalera, topologyOf, type MemberSettings } from '@holdfast/mariadb-ha/cluster';
import {
  adminUser,
  declaredUser,
  isMigratorUser,
  makeGroupCertificate,
  migratorOf,
  migratorUser,
  serviceUser,
  type Account,
} from '@holdfast/mariadb/accounts';
import { requireSameName } from '@holdfast/mariadb/options';
import {
  accountOf,
  databasesOf,
  hasSqlProxy,
  isMultiPrimary,
  mainDatabaseName,
  PRIMARY_WAIT,
  servicesWithAccount,
  type App,
  type ExternalDatabase,
  type ManagedDatabase,
  type Service,
} from '@holdfast/spec';
import type { MachineContext } from '../instances/environment.ts';
import type { SavedPorts } from '../ports/saved-ports.ts';
import {
  DATABASE,
  DATABASE_PROXY,
  isDatabaseServer,
  SQL_PROXY,
  type ProcessRecord,
} from '../processes/process-record.ts';
import type { ProcessView } from '../processes/process-table.ts';
import { generatedSecret, generatedValue } from '../state/secret-store.ts';
import { identityFile, type StateFolder } from '../state/state-folder.ts';
import { leaseIn } from './data-record.ts';
import { externalUrl, replicaUrlsOf } from './external-database.ts';
import type { ResolvedDatabase } from './machine-database.ts';
import { installedSeries } from './machine-preflight.ts';
import { serverIds } from './member-processes.ts';
import type { ResolvedSqlProxy } from './machine-sql-proxy.ts';
import { serviceUrls, type ServiceUrls } from './service-urls.ts';
import { serverSocket, type ProxyPorts, type ProxyTarget } from './sql-proxy-control.ts';

const HOST = '127.0.0.1';

export interface DatabaseForServices {
  readonly database: ResolvedDatabase;
  readonly urlsOf: (service: Service) => ServiceUrls;
  /** Returns undefined if the application has no database. */
  readonly migratorUrl: (database: string) => string | undefined;
  readonly replicas?: readonly string[];
  readonly sqlProxy?: ProxyPorts;
}

export interface ResolveDatabaseInput {
  readonly app: App;
  readonly context: MachineContext;
  readonly ports: SavedPorts;
  readonly table: ProcessView;
  /** The PATH with which servers are started. */
  readonly searchPath: string;
  readonly isArchived: boolean;
}

/** @throws UserError when the file refers to something that the machine lacks */
export async function resolveDatabase(preparation: ResolveDatabaseInput): Promise<DatabaseForServices> {
  const { app, context, table } = preparation;
  refuseLeftover(app, table);
  if (app.database === undefined)
    return { database: { topology: 'none' }, urlsOf: () => ({}), migratorUrl: () => undefined };
  if (app.database.topology === 'external') return externalDatabase(app, app.database, context);
  requireServer(context, app.database);
  await keepDatabaseName(context.state, app.database.name);
  if (!runs(table)) await refuseOlderData(context.state, app.database);
  const resolve = app.database.topology === 'single' ? singleServer : severalServers;
  const resolved = await resolve(preparation, app.database);
  return 'sqlProxy' in resolved.database
    ? { ...resolved, sqlProxy: resolved.database.sqlProxy.ports }
    : resolved;
}

function requireServer({ folder, shell }: MachineContext, { topology }: ManagedDatabase): void {
  // The shell script that initializes MariaDB treats a backslash as an escape character.
  if (folder.includes('\\'))
    throw new UserError(`${folder}: MariaDB cannot be set up in a folder with \\ in its path; rename it`);
  // Galera puts the path into a single-quoted command, and looks up a program in PATH.
  if (topology === 'galera' && /[':]/.test(folder))
    throw new UserError(
      `${folder}: a Galera cluster cannot be in a folder with ' or : in its path; rename it`,
    );
  const programs = ['mariadbd', 'mariadb-install-db'] as const;
  const more = {
    single: [],
    replication: ['mariadb-backup', 'mariadb-binlog', 'mariadb'],
    galera: ['mariadb-backup'],
  } as const;
  for (const program of [...programs, ...more[topology]]) requireProgram(program, shell['PATH'] ?? '');
  if (topology === 'galera') requireGalera();
}

async function singleServer(
  { app, context, ports, table, searchPath, isArchived }: ResolveDatabaseInput,
  own: ManagedDatabase,
): Promise<DatabaseForServices> {
  const accounts = await accountsOf(app, own, context.state);
  const port = await portOf(DATABASE, 'port', { ports, table });
  return {
    database: {
      topology: 'single',
      port,
      memory: own.memory,
      settings: own.settings,
      series: await installedSeries(searchPath),
      upgradeTo: own.upgradeTo,
      ...archiveOptions(app, isArchived),
      accounts,
      sqlProxy: await sqlProxyOf({ app, ports, table }, own, {
        servers: { port },
        sockets: { [port]: socketForProxy(context.state) },
      }),
    },
    ...urlsFor(app, accounts, { writes: port, migrator: port }),
  };
}

/**
 * A running cluster can switch over to a server that stays. Once it is stopped, a server that is to be removed may have
 * the latest writes.
 */
async function refuseOlderData(state: StateFolder, own: ManagedDatabase): Promise<void> {
  const facts = { desired: serverIds(own), running: 'none', present: [], replicas: 0 } as const;
  const { problem } = checkResize({ ...facts, lease: await leaseIn(state) });
  if (problem !== undefined) throw new UserError(`${problem}. Then change the file while the servers run.`);
}

/** Services get the proxy's addresses, which do not change with the primary. */
async function severalServers(
  { app, context, ports, table, searchPath, isArchived }: ResolveDatabaseInput,
  own: ManagedDatabase,
): Promise<DatabaseForServices> {
  const kept = { ports, table };
  const isCluster = own.topology === 'galera' || topologyOf(await leaseIn(context.state)) === 'galera';
  const members: MemberSettings[] = [];
  for (const id of serverIds(own)) {
    const port = await portOf(id, 'port', kept);
    const agentPort = await portOf(id, 'sessionPort', kept);
    const identity = identityFile(context.state, id);
    const group = isCluster ? { group: await groupOf(id, kept) } : {};
    members.push({ id, host: HOST, port, agentPort, identity, ...group });
  }
  await generatedValue(context.state, `database/${GROUP_CERTIFICATE}`, makeGroupCertificate);
  const login = (user: string): Promise<Account> => account(context.state, user);
  const replicas = await Promise.all(members.map(({ id }) => login(replicaUser(id))));
  const accounts = {
    ...(await accountsOf(app, own, context.state)),
    members: { replicas, heartbeat: await login(heartbeatUser) },
  };
  const writePort = await portOf(DATABASE_PROXY, 'port', kept);
  const readPort = await portOf(DATABASE_PROXY, 'sessionPort', kept);
  const primaryPort = await portOf(DATABASE_PROXY, 'primaryPort', kept);
  // Migrations take locks that are local to one server, so their connections never spread.
  const migratorPort = isMultiPrimary(own) ? primaryPort : writePort;
  return {
    database: {
      topology: own.topology === 'galera' ? 'galera' : 'replication',
      memory: own.memory,
      settings: own.settings,
      series: await installedSeries(searchPath),
      upgradeTo: own.upgradeTo,
      ...archiveOptions(app, isArchived),
      accounts,
      members,
      writesAlone: own.writesAlone === true,
      isMultiPrimary: isMultiPrimary(own),
      ...defined({ failoverTimeout: own.failoverTimeout, verify: own.verify, staleReads: own.staleReads }),
      writePort,
      readPort,
      primaryPort,
      sqlProxy: await sqlProxyOf({ app, ...kept }, own, {
        servers: { agentPorts: members.map(({ agentPort }) => agentPort) },
        sockets: Object.fromEntries(members.map(({ id, port }) => [port, socketForProxy(context.state, id)])),
      }),
    },
    ...urlsFor(app, accounts, { writes: writePort, migrator: migratorPort, reads: readPort }),
  };
}

/** The proxy runs in the state folder, which may be moved. */
function socketForProxy(state: StateFolder, member?: string): string {
  const socket = serverSocket(state, member);
  return socket.startsWith(`${state.root}/`) ? relative(state.root, socket) : socket;
}

async function sqlProxyOf(
  { app, ...kept }: Pick<ResolveDatabaseInput, 'app' | 'ports' | 'table'>,
  { name, primaryWait = PRIMARY_WAIT, queryStatistics }: ManagedDatabase,
  servers: Pick<ProxyTarget, 'servers' | 'sockets'>,
): Promise<ResolvedSqlProxy> {
  const ports = {
    writes: await portOf(SQL_PROXY, 'port', kept),
    reads: await portOf(SQL_PROXY, 'sessionPort', kept),
    primary: await portOf(SQL_PROXY, 'primaryPort', kept),
  };
  const isUsed = app.services.some((service) => hasSqlProxy(app, service));
  const spreading = app.services.filter(({ spreadReads }) => spreadReads).map((service) => service.name);
  const target = {
    primaryWait,
    ...servers,
    ...defined({ queryStatistics }),
    ...(spreading.length > 0 && { spreading }),
  };
  return { isUsed, database: name, ports, target };
}

async function accountsOf(
  app: App,
  { name, accounts = [], additional = [] }: ManagedDatabase,
  state: StateFolder,
): Promise<DatabaseAccounts> {
  const [admin, migrator] = await Promise.all([account(state, adminUser), account(state, migratorUser)]);
  const services = await Promise.all(
    servicesWithAccount(app).map((service) => account(state, serviceUser(service.name))),
  );
  const declared = await Promise.all(accounts.map((one) => account(state, declaredUser(one))));
  const otherMigrators = await Promise.all(
    additional.map((one) => account(state, migratorOf(one.name, name))),
  );
  return {
    database: name,
    admin,
    migrator,
    services,
    ...defined({ declared: nonEmpty(declared), otherMigrators: nonEmpty(otherMigrators) }),
  };
}

async function account(state: StateFolder, user: string): Promise<Account> {
  return { user, password: await generatedSecret(state, `database/${user}`, PASSWORD_BYTES) };
}

/** Deletes a service's password files. With several servers, each password file defines an account. */
export async function removeAccount({ generated }: StateFolder, service: string): Promise<void> {
  for (const prefix of [NEXT_PREFIX, PREVIOUS_PREFIX, ''])
    await rm(join(generated, 'database', prefix + serviceUser(service)), { force: true });
}

/** The suffixes under which a process's ports are saved. */
const PORT_SUFFIXES = { port: '', sessionPort: '-agent', primaryPort: '-primary' } as const;

/** A running process keeps its ports. */
async function portOf(
  id: string,
  which: keyof typeof PORT_SUFFIXES,
  { ports, table }: Pick<ResolveDatabaseInput, 'ports' | 'table'>,
): Promise<number> {
  const record: Partial<ProcessRecord> = (table.isRunning(id) ? table.get(id) : undefined) ?? {};
  return record[which] ?? ports.port(id + PORT_SUFFIXES[which], HOST);
}

/** Returns a server's Galera ports. */
async function groupOf(
  id: string,
  { ports, table }: Pick<ResolveDatabaseInput, 'ports' | 'table'>,
): Promise<NonNullable<MemberSettings['group']>> {
  const known = (table.isRunning(id) ? table.get(id)?.groupPorts : undefined) ?? [];
  const groupPort = known[0] ?? (await ports.port(`${id}-group`, HOST));
  const transferPort = known[1] ?? (await ports.port(`${id}-transfer`, HOST));
  return { groupPort, transferPort };
}

function urlsFor(
  app: App,
  accounts: DatabaseAccounts,
  ports: { readonly writes: number; readonly migrator: number; readonly reads?: number },
): Pick<DatabaseForServices, 'urlsOf' | 'migratorUrl'> {
  const logins = applicationAccounts(accounts);
  const urlAt =
    (user: string, port: number) =>
    (database: string): string => {
      const password = logins.find((login) => login.user === user)?.password ?? '';
      return connectionUrl({ user, password, host: HOST, port, database });
    };
  return {
    urlsOf(service) {
      const user = accountOf(app, service);
      const forWrites = urlAt(user, isMigratorUser(user) ? ports.migrator : ports.writes);
      return serviceUrls(
        app,
        service,
        forWrites,
        ports.reads === undefined ? undefined : urlAt(user, ports.reads),
      );
    },
    migratorUrl: (database) => urlAt(migratorOf(database, accounts.database), ports.migrator)(database),
  };
}

async function keepDatabaseName(state: StateFolder, name: string): Promise<void> {
  const file = join(state.root, 'database-name');
  const kept = await readIfThere(file);
  // State version 1 had it in the first member's folder.
  requireSameName((kept ?? (await readIfThere(join(state.database, 'name'))))?.trim(), name);
  if (kept === undefined) await writeFileSafely(file, `${name}\n`);
}

function runs(table: ProcessView): boolean {
  return table.all().some(({ id }) => isDatabaseServer(id) && table.isRunning(id));
}

/** A server that the file no longer describes would run on unnoticed. Stopping it is the user's decision. */
function refuseLeftover(app: App, table: ProcessView): void {
  if ((app.database === undefined || app.database.topology === 'external') && runs(table))
    throw new UserError(
      'database.topology: a MariaDB of this application still runs here. Stop everything first (holdfast down), ' +
        'then bring the application up with the other database; the data here is kept.',
    );
}

async function externalDatabase(
  app: App,
  external: ExternalDatabase,
  context: MachineContext,
): Promise<DatabaseForServices> {
  const resolved = databasesOf(app).map(async (one) => [one.name, await externalUrl(one, context)] as const);
  const urls = new Map(await Promise.all(resolved));
  const urlOf = (database: string): string => urls.get(database) ?? '';
  const url = urlOf(mainDatabaseName(app));
  const { host, port } = parseConnectionUrl(url);
  return {
    database: { topology: 'external', url, address: hostAndPort(host, port) },
    urlsOf: (service) => serviceUrls(app, service, urlOf),
    migratorUrl: urlOf,
    replicas: await replicaUrlsOf(external, context),
  };
}

function archiveOptions({ backup }: App, isArchived: boolean): { isArchived: boolean; startsFenced?: true } {
  return { isArchived, ...(isArchived && backup?.site && { startsFenced: true }) };
}
