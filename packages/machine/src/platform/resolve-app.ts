/**
 * Resolves an application on a machine: it reads values, chooses ports and creates passwords. The result contains
 * secrets and is never written or printed.
 */
import { existsSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { defined, shortDigest, UserError } from '@holdfast/base';
import { ownBuild, requireProgram } from '@holdfast/base/processes';
import {
  combinedContract,
  combinedSet,
  contractOf,
  machineRevisionHash,
  type ActiveAppState,
  type ResolvedApp,
} from '@holdfast/engine/platform';
import { FileLeaseStore, historyFile, NO_LEASE, topologyOf } from '@holdfast/mariadb-ha/cluster';
import { serverPaths, storedTables } from '@holdfast/mariadb-ha/server';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { changeRefusal } from '@holdfast/mariadb/tables';
import {
  databaseNamesOf,
  databasesOf,
  listeningServices,
  mainDatabaseName,
  notifyUrl,
  tlsSecrets,
  type App,
  type Service,
} from '@holdfast/spec';
import { withPageText } from '@holdfast/spec/parse';
import { refuseEmptyStart, resolveBackup, type ResolvedBackup } from './backup/resolve-backup.ts';
import type { ResolvedDatabase } from './database/machine-database.ts';
import { machinePreflight } from './database/machine-preflight.ts';
import { memberFolder } from './database/member-processes.ts';
import { lastContracts, resolveMigrations, type ResolvedMigrations } from './database/resolve-migrations.ts';
import { resolveDatabase } from './database/resolve-database.ts';
import { resolveSource, type MachineContext } from './instances/environment.ts';
import { serviceEnvironment, type Endpoints } from './instances/service-environment.ts';
import { workingFolder } from './instances/working-folder.ts';
import { resolveLedger, type ResolvedLedger } from './ledger/resolve-ledger.ts';
import type { SavedPorts } from './ports/saved-ports.ts';
import { DATABASE, ROUTER } from './processes/process-record.ts';
import type { ProcessView } from './processes/process-table.ts';
import { resolveCertificates } from './routing/machine-certificate.ts';
import type { Listener } from './service-proxy/listeners.ts';
import { resolveListeners } from './service-proxy/service-proxy.ts';
import { leaseFolder, type StateFolder } from './state/state-folder.ts';

export interface MachineResolvedApp extends ResolvedApp {
  readonly database: ResolvedDatabase;
  /** The environment of each service's instances, without the variables that differ between instances. */
  readonly environments: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly migrations: readonly ResolvedMigrations[];
  readonly ledger?: ResolvedLedger;
  readonly backup?: ResolvedBackup;
  readonly listeners: readonly Listener[];
  readonly routerPort: number;
  /** The router's HTTPS port, if HTTPS is on. */
  readonly tlsPort?: number;
  /** The thumbprint of the ACME account, if the router has one. */
  readonly acmeThumbprint?: string;
}

export interface ResolveAppInput {
  readonly app: App;
  readonly restarts: Readonly<Record<string, number>>;
  readonly context: MachineContext;
  readonly ports: SavedPorts;
  readonly table: ProcessView;
  /** The PATH with which the controller starts servers, if it differs from the shell's. */
  readonly searchPath?: string;
  /** Given when the active application is resolved again. */
  readonly standing?: ActiveAppState<MachineResolvedApp>;
}

/** @throws UserError when the file refers to something that the machine lacks */
export async function resolveMachineApp(preparation: ResolveAppInput): Promise<MachineResolvedApp> {
  const { restarts, context } = preparation;
  const app = await withPageText(preparation.app, context.folder);
  const searchPath = searchPathOf(preparation);
  requireCommands(app);
  if (preparation.standing === undefined) requireWorkingFolders(app, context.folder);
  requireProgram('haproxy', context.shell['PATH'] ?? '');
  const routerPorts = await resolveRouterPorts(preparation);
  const backup = await resolveBackup(app, context);
  const forServices = await resolveDatabase({ ...preparation, searchPath, isArchived: backup !== undefined });
  const { database, sqlProxy } = forServices;
  if (preparation.standing === undefined) {
    await refuseEmptyStart(backup, context.state);
    await machinePreflight(app, context.state, searchPath);
    await requireSafeTables(app, context);
    await requireNotifyUrls(app, context);
  }
  const ledger = await resolveLedger(preparation, forServices.migratorUrl(mainDatabaseName(app)));
  const listeners = await resolveListeners(app, preparation.ports, preparation.table);
  const servicePorts = Object.fromEntries(listeners.map(({ name, port }) => [name, port]));
  const common = { routerPort: routerPorts.routerPort, ledgerUrls: ledger?.urls, servicePorts };
  const endpointsOf = (service: Service): Endpoints => ({
    ...common,
    sqlProxy,
    ...forServices.urlsOf(service),
  });
  const resolved = await Promise.all(
    app.services.map(async (service) => ({
      service,
      ...(await serviceEnvironment(app, service, endpointsOf(service), context)),
    })),
  );
  const environments = Object.fromEntries(resolved.map(({ service, all }) => [service.name, all]));
  const { standing } = preparation;
  const applied = standing && (standing.prepared?.migrations ?? []);
  const migrations = await resolveMigrations({ app, context, database: forServices, endpointsOf, applied });
  const contract = standing ? standing.contract : lastContracts(migrations);
  const templates = resolved.map(({ service, significant }) => [
    service.name,
    machineRevisionHash(service, significant, {
      restarts: restarts[service.name] ?? 0,
      contract: ownContracts(app, service, contract),
    }),
  ]);
  // Certificates are only validated here. They can be renewed, so the router reads them when it needs them.
  const router = { ...routerPorts, ...(await resolveCertificates(context.state, app)) };
  return {
    app,
    restarts,
    database,
    environments,
    listeners,
    ...router,
    templates: Object.fromEntries(templates),
    structure: structureOf(app, router),
    migrations,
    ...defined({ migrationSet: combinedSet(migrations), contract, ledger, backup }),
  };
}

function searchPathOf({ searchPath, context }: ResolveAppInput): string {
  return searchPath ?? context.shell['PATH'] ?? '';
}

function requireCommands(app: App): void {
  const without = app.services.filter(({ run }) => run === undefined).map(({ name }) => name);
  if (without.length > 0)
    throw new UserError(
      `services.${without.join(', services.')}: a service with only an image runs only on a cluster. ` +
        'Add `run`, the command that starts one instance on this machine.',
    );
}

/** They are read again for each message, so a changed secret applies at once. */
async function requireNotifyUrls({ notify }: App, context: MachineContext): Promise<void> {
  for (const [key, source] of Object.entries({ ...notify })) {
    const where = `notify.${key}`;
    notifyUrl(await resolveSource(source, where, context), where);
  }
}

function requireWorkingFolders({ services }: App, folder: string): void {
  const lacking = services.find(
    (service) => statSync(workingFolder(service, folder), { throwIfNoEntry: false })?.isDirectory() !== true,
  );
  if (lacking !== undefined)
    throw new UserError(
      `services.${lacking.name}.workingDir: there is no folder ${workingFolder(lacking, folder)}`,
    );
}

/** A contract in another service's database replaces no instance of this one. */
function ownContracts(app: App, service: Service, contract: string | undefined): string | undefined {
  const own = databasesOf(app).filter(({ name }) => databaseNamesOf(app, service).includes(name));
  return combinedContract(own.map((database) => ({ ...database, version: contractOf(contract, database) })));
}

/** Returns the router's HTTP and HTTPS ports. A running router keeps its automatically chosen ports. */
async function resolveRouterPorts(
  preparation: ResolveAppInput,
): Promise<{ routerPort: number; tlsPort?: number }> {
  const { app, table } = preparation;
  const running = table.isRunning(ROUTER) ? table.get(ROUTER) : undefined;
  const { port, tls } = app.router;
  const choose = (name: string, preferred: number, key: string, held: number | undefined): Promise<number> =>
    routerPort(preparation, { name, desired: preferred, key, held });
  const chosen = await choose(ROUTER, port, 'router.port', running?.port);
  if (tls === undefined) return { routerPort: chosen };
  const forTls = await choose(`${ROUTER} tls`, tls.port, 'router.tls.port', running?.tlsPort);
  if (forTls !== chosen) return { routerPort: chosen, tlsPort: forTls };
  throw new UserError(`router.tls.port: HTTP already uses port ${chosen} (router.port); choose another one`);
}

interface PortChoice {
  readonly name: string;
  /** 0 means any free port. */
  readonly desired: number;
  /** The port's key in the file. */
  readonly key: string;
  /** The port of the running router. */
  readonly held: number | undefined;
}

async function routerPort(
  { app, ports }: ResolveAppInput,
  { name, desired, key, held }: PortChoice,
): Promise<number> {
  const { host } = app.router;
  if (desired === 0) return held ?? ports.port(name, host);
  const taken = held === desired ? undefined : await ports.taken(host, desired);
  if (taken === undefined) return desired;
  throw new UserError(
    `${taken}. Stop that program, or choose another port for the router (${key} in the file; 0 takes any free one).`,
  );
}

function structureOf(
  {
    router: {
      host,
      tls,
      trustedProxies,
      trustedHeaders,
      redirects,
      rateLimits,
      accessLog,
      maxHeaderSize,
      retryReads,
    },
    routes,
    services: all,
  }: App,
  {
    routerPort: port,
    tlsPort,
    acmeThumbprint,
  }: Pick<MachineResolvedApp, 'routerPort' | 'tlsPort' | 'acmeThumbprint'>,
): string {
  const services = listeningServices({ services: all }).map(({ name, health, stateful, isHttp2 }) => ({
    name,
    ...(isHttp2 && { isHttp2 }),
    ready: health.ready,
    timeout: health.timeout,
    check: health.check?.kind ?? health.portName,
    stateful,
  }));
  const certificates = [tlsSecrets(tls).length, tls?.acme?.hosts, acmeThumbprint];
  const secure = tls === undefined ? {} : { tls: { port: tlsPort, redirect: tls.redirect, certificates } };
  // Another Holdfast version may generate another configuration, so an upgrade reloads the router.
  const { code } = ownBuild();
  return digest({
    host,
    port,
    ...secure,
    ...defined({
      trustedProxies,
      trustedHeaders,
      redirects,
      rateLimits,
      accessLog,
      maxHeaderSize,
      retryReads,
    }),
    routes,
    services,
    code,
  });
}

function digest(value: unknown): string {
  return shortDigest(JSON.stringify(value));
}

/**
 * Rejects a topology change that the database's tables rule out, before any server restarts.
 * Data that already has the desired topology is never rejected.
 * @throws UserError that lists each table and its fix
 */
async function requireSafeTables({ database }: App, { state, shell }: MachineContext): Promise<void> {
  if (!hasSeveralServers(database)) return;
  const { present, data } = await presentData(state);
  if (present === undefined || present === database.topology || !existsSync(data)) return;
  const tables = await storedTables(data, database.name, {
    searchPath: shell['PATH'] ?? '',
    scratch: tmpdir(),
  });
  const refusal = changeRefusal(tables, database.topology);
  if (refusal !== undefined)
    throw new UserError(
      `database.topology: ${refusal}\nKeep topology: ${present}, apply these statements in a migration, and then change it.`,
    );
}

/** Returns the data's current topology, if it is known, and the primary's data directory. */
async function presentData(state: StateFolder): Promise<{ present: string | undefined; data: string }> {
  const folder = leaseFolder(state);
  const lease = existsSync(folder) ? await new FileLeaseStore(folder).read() : NO_LEASE;
  // A member's data has a history file, so it is not mistaken for a single server's when the lease is lost.
  const present = topologyOf(lease) ?? (existsSync(historyFile(state.database)) ? undefined : 'single');
  return { present, data: serverPaths(memberFolder(state, lease.primary ?? DATABASE)).data };
}
