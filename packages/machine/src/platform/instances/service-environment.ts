/** The environment of a service. Its instances, `holdfast run` and the command of `migrations.run` all get it from here. */
import { join } from 'node:path';
import { defined } from '@holdfast/base';
import { inUrl } from '@holdfast/base/network';
import { connectionUrl, parseConnectionUrl } from '@holdfast/mariadb';
import { isMigratorUser } from '@holdfast/mariadb/accounts';
import { sessionVariables } from '@holdfast/sessions/protocol';
import {
  allowsStaleReads,
  staleReadsVariable,
  addressVariables,
  expandTemplate,
  getsDatabaseParts,
  hasSqlProxy,
  layoutVariables,
  ledgerAccessOf,
  replacesUrl,
  templatesOf,
  type App,
  type Service,
} from '@holdfast/spec';
import { listenerName, LOOPBACK } from '../service-proxy/listeners.ts';
import { copyFiles, createVolumes, resolveVariableSets } from './service-inputs.ts';
import type { LedgerUrls } from '../ledger/resolve-ledger.ts';
import { baseEnvironment, resolveEnvironment, type MachineContext } from './environment.ts';
import { sessionTokenFile } from '../routing/session-token.ts';
import type { StateFolder } from '../state/state-folder.ts';
import type { ServiceUrls } from '../database/service-urls.ts';
import type { ProxyPorts } from '../database/sql-proxy-control.ts';

/** The addresses of the other components. The URLs contain secrets. */
export interface Endpoints extends ServiceUrls {
  readonly routerPort: number;
  /** Unset for a command that connects directly. */
  readonly sqlProxy?: ProxyPorts | undefined;
  readonly ledgerUrls: LedgerUrls | undefined;
  /** The ports of the service proxy, by `listenerName`. */
  readonly servicePorts?: Readonly<Record<string, number>>;
}

export interface ServiceEnvironment {
  /** Everything except what differs between processes: `INSTANCE`, `HOST` and the ports. */
  readonly all: Readonly<Record<string, string>>;
  /** The variables whose change replaces the instances. */
  readonly significant: Readonly<Record<string, string>>;
}

/** Both the file's URL and the account's are significant, so the former has this name there. */
const OWN_URL = 'HOLDFAST_OWN_DATABASE_URL';

/** @throws UserError for a value, a set of variables or a file that is not available */
export async function serviceEnvironment(
  app: App,
  service: Service,
  endpoints: Endpoints,
  context: MachineContext,
): Promise<ServiceEnvironment> {
  const { state } = context;
  const { routerPort, databaseUrl, readUrl, ledgerUrls, servicePorts = {} } = endpoints;
  const proxied = proxiedUrls(app, service, endpoints);
  const parts = getsDatabaseParts(service) ? databaseParts(proxied['DATABASE_URL'] ?? databaseUrl) : {};
  const files = service.files && (await copyFiles(service, context));
  const fromSets = Object.entries(await resolveVariableSets(service, context)).filter(
    ([name]) => !(name in parts),
  );
  const own = await resolveEnvironment(app, service, context);
  const significant = {
    ...Object.fromEntries(fromSets),
    // The file may override it.
    ...defined({ DATABASE_READ_URL: readUrl }),
    ...staleReadsVariable(app, service),
    ...endpoints.otherUrls,
    ...own,
    ROUTER_URL: internalRouterUrl(app, routerPort),
    ...(replacesUrl(service, 'DATABASE_URL') && defined({ [OWN_URL]: own['DATABASE_URL'] })),
    ...defined({ DATABASE_URL: databaseUrl, LEDGER_URL: ledgerUrlOf(service, ledgerUrls) }),
    ...(await handoffVariables(service, state)),
    ...addressVariables(app, service, {
      host: () => LOOPBACK,
      port: (target, { name }) => servicePorts[listenerName(target.name, name)] ?? 0,
    }),
    ...defined({ HOLDFAST_FILES: files }),
  };
  const volumes = await createVolumes(service, state);
  const layout = layoutVariables(service, {
    files: join(state.files, files ?? ''),
    volume: (name) => volumes[name],
    port: () => undefined,
  });
  const all = {
    ...baseEnvironment(context),
    ...parts,
    ...significant,
    ...currentReadUrl(app, endpoints, significant['DATABASE_READ_URL']),
    ...proxied,
    ...layout,
    ...stopVariable(service),
  };
  const given = Object.entries(all).filter(
    ([name]) => name !== OWN_URL && !(name.endsWith('_URL') && replacesUrl(service, name)),
  );
  const replacing = Object.entries({ ...Object.fromEntries(fromSets), ...own }).filter(([name]) =>
    replacesUrl(service, name),
  );
  return { significant, all: withTemplates(service, Object.fromEntries([...given, ...replacing])) };
}

/** Returns the URL for reads without the SQL proxy, unless the file has replaced it. It is not significant either. */
function currentReadUrl(
  app: App,
  { databaseUrl, readUrl }: Endpoints,
  given: string | undefined,
): Record<string, string> {
  const isHoldfasts = readUrl !== undefined && given === readUrl;
  return isHoldfasts && !allowsStaleReads(app) ? defined({ DATABASE_READ_URL: databaseUrl }) : {};
}

/** The URLs that lead through the SQL proxy. They are not significant, so an instance that lacks them is not replaced for that. */
function proxiedUrls(
  app: App,
  service: Service,
  { databaseUrl, readUrl, otherUrls = {}, sqlProxy }: Endpoints,
): Record<string, string> {
  if (sqlProxy === undefined || !hasSqlProxy(app, service)) return {};
  const isMigrator = databaseUrl !== undefined && isMigratorUser(parseConnectionUrl(databaseUrl).user);
  const writes = isMigrator ? sqlProxy.primary : sqlProxy.writes;
  const at = (url: string | undefined, port: number): string | undefined =>
    url && connectionUrl({ ...parseConnectionUrl(url), port });
  return defined({
    ...Object.fromEntries(Object.entries(otherUrls).map(([variable, url]) => [variable, at(url, writes)])),
    DATABASE_URL: at(databaseUrl, writes),
    DATABASE_READ_URL: 'DATABASE_READ_URL' in service.env ? undefined : at(readUrl, sqlProxy.reads),
  });
}

function ledgerUrlOf(service: Service, urls: LedgerUrls | undefined): string | undefined {
  const access = ledgerAccessOf(service);
  return access === 'none' ? undefined : urls?.[access];
}

/** Expands the service's templates. An instance does it again with its own variables, such as `PORT`, which are empty for a command. */
export function withTemplates(
  service: Service,
  env: Readonly<Record<string, string>>,
): Record<string, string> {
  const expanded = templatesOf(service).map(
    ([name, template]) => [name, expandTemplate(template, (used) => env[used] ?? '')] as const,
  );
  return { ...env, ...Object.fromEntries(expanded) };
}

async function handoffVariables(
  { name, stateful }: Service,
  state: StateFolder,
): Promise<Record<string, string>> {
  if (stateful?.handoff !== true) return {};
  return sessionVariables(stateful, await sessionTokenFile(state, name), stateful.drain);
}

/**
 * Tells an instance how long it has after SIGTERM. It is not significant, so changing it does not replace running
 * instances.
 */
function stopVariable({ stateful, stop }: Service): Record<string, string> {
  return stateful?.handoff === true ? { HOLDFAST_SESSION_DRAIN: String(stop) } : {};
}

/** Returns the URL at which services on this machine reach each other. It is HTTP even when users get HTTPS. */
export function internalRouterUrl({ router }: App, port: number): string {
  const { host } = router;
  return `http://${host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '[::1]' : inUrl(host)}:${port}`;
}

/** Splits `DATABASE_URL` into separate variables for programs that expect them. The file's `env` may override them. */
function databaseParts(url: string | undefined): Record<string, string> {
  if (url === undefined) return {};
  const { host, port, user, password, database } = parseConnectionUrl(url);
  return {
    DATABASE_HOST: host,
    DATABASE_PORT: String(port),
    DATABASE_USER: user,
    DATABASE_PASSWORD: password,
    ...defined({ DATABASE_NAME: database }),
  };
}
