/** The environment of a service's containers. Plain values are inlined, and secrets are referenced. Pure. */
import type { EnvFromSource, EnvVar } from 'kubernetes-types/core/v1.js';
import { UserError } from '@holdfast/base';
import { migratorUser, serviceUser } from '@holdfast/mariadb/accounts';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { sessionVariables } from '@holdfast/sessions/protocol';
import {
  addressVariables,
  DATABASE_PARTS,
  expandTemplate,
  getsDatabaseParts,
  hasDatabaseAccount,
  hasSqlProxy,
  layoutVariables,
  ledgerAccessOf,
  replacesUrl,
  templatesOf,
  USUAL_DATABASE_PORT,
  variablesIn,
  type App,
  type Service,
  type ValueSource,
} from '@holdfast/spec';
import { namesOf, PORTS, writePort } from './names.ts';
import { PROXY_HOST } from './sql-proxy-settings.ts';

/**
 * The migrator's keys in the Secret of URLs. They cannot clash with a service's key: `migrator` is reserved, and
 * service names have no dot.
 */
export const MIGRATOR_KEY = 'migrator';
export const REPLICAS_KEY = 'migrator.replicas';
export const ACTIVE_SET_KEY = 'migrator.set';

/** Returns the key of an account's DATABASE_READ_URL. */
export function readKey(account: string): string {
  return `${account}.read`;
}

/** Returns the key of the URL that leads to the pod's SQL proxy, in place of the one under `key`. */
export function proxyKey(key: string): string {
  return `${key}.proxy`;
}

/** Returns the key of the direct URL with which a service's container logs in. */
export function accountKey({ name, changesSchema }: Service): string {
  return changesSchema ? MIGRATOR_KEY : name;
}

/** The keys of LEDGER_URL in the ledger's Secret, by what it allows. */
export const LEDGER_URL_KEYS = { append: 'url', erase: 'erase-url' } as const;

const SIDECAR_PREFIX = 'HOLDFAST_SIDECAR_';

/** A value that Holdfast generates once and keeps. */
export interface GeneratedValue {
  /** Its key in the Secret of generated values. */
  readonly key: string;
  readonly bytes: number;
}

/**
 * Returns the wildcard address. `::` also accepts IPv4, but it is only used on IPv6 clusters, because other nodes may
 * have IPv6 disabled and some servers cannot parse it in HOST:PORT.
 */
export function wildcardAddress(ipv6: boolean | undefined): string {
  return ipv6 === true ? '::' : '0.0.0.0';
}

/**
 * Returns the variables from the file and those that Holdfast provides.
 * @throws UserError for a source that only works on a machine
 */
export function serviceEnvironment(app: App, service: Service): EnvVar[] {
  const own = Object.entries(service.env).map(([name, source]) =>
    variable(name, source, { app, service: service.name, name }),
  );
  const address = { PORT: String(service.port ?? PORTS.service), HOST: wildcardAddress(false) };
  const given: EnvVar[] = [
    ...(service.isWorker ? [] : plainVariables(address)),
    { name: 'INSTANCE', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
    ...handoffVariables(service),
    ...plainVariables(locationVariables(app, service)),
    // The sidecar still has a replaced URL, so a change of its password must replace the pods.
    ...databaseUrls(app, service).map((url) =>
      replacesUrl(service, url.name) ? { ...url, name: SIDECAR_PREFIX + url.name } : url,
    ),
    ...ledgerUrl(app, service),
  ];
  return [...own.filter(({ name }) => given.every((one) => one.name !== name)), ...given];
}

/**
 * Returns all variables of a container. Those that `serviceEnvironment` lacks are not part of the revision hash. Templates come
 * last, because Kubernetes expands only variables that are defined earlier.
 */
export function containerEnvironment(app: App, service: Service, ipv6?: boolean): EnvVar[] {
  const [lacking] = app.database?.topology === 'external' ? unavailableParts(service) : [];
  if (lacking !== undefined)
    throw new UserError(`services.${service.name}.env.${lacking.name}: ${lacking.message}`);
  const host = { name: 'HOST', value: wildcardAddress(ipv6) };
  const own = serviceEnvironment(app, service)
    .filter(({ name }) => !name.startsWith(SIDECAR_PREFIX))
    .map((one) => (one.name === 'HOST' ? host : one));
  const position = ({ name }: EnvVar): number => Number(service.env[name]?.kind === 'template');
  return [...own, ...databaseParts(app, service), routerUrl(app)].toSorted(
    (a, b) => position(a) - position(b),
  );
}

/**
 * Points a container's variables to the SQL proxy in its pod. Hashes cover the variables as they were before this, so that getting
 * the proxy restarts no service and repeats no migration command.
 */
export function throughSqlProxy(app: App, service: Service, variables: readonly EnvVar[]): EnvVar[] {
  if (!hasSqlProxy(app, service)) return [...variables];
  const secret = namesOf(app.name).urls;
  const key = accountKey(service);
  const proxied = [
    secretVariable('DATABASE_URL', { secret, key: proxyKey(key) }),
    secretVariable('DATABASE_READ_URL', { secret, key: proxyKey(readKey(key)) }),
    ...(usesPartsTogether(service)
      ? plainVariables({ DATABASE_HOST: PROXY_HOST, DATABASE_PORT: String(PORTS.proxyWrites) })
      : []),
  ].filter(({ name }) => !(name in service.env));
  return variables.map((direct) => proxied.find(({ name }) => name === direct.name) ?? direct);
}

/**
 * The proxy has a host and a port of its own, and knows one account. A service that sets one of these itself, or takes the host and
 * assumes the usual port, could not connect to it.
 */
function usesPartsTogether(service: Service): boolean {
  if (['DATABASE_HOST', 'DATABASE_PORT', 'DATABASE_USER'].some((name) => name in service.env)) return false;
  const used = templatesOf(service).flatMap(([, template]) => variablesIn(template));
  return used.includes('DATABASE_HOST') === used.includes('DATABASE_PORT');
}

/** Returns the sidecar's variables for the proxy's settings that the file has. They are part of the revision hash. */
export function proxyVariables(app: App, service: Service): EnvVar[] {
  const { database } = app;
  if (database === undefined || database.topology === 'external' || !hasSqlProxy(app, service)) return [];
  const { primaryWait, queryStatistics, hostNames, hostPort = USUAL_DATABASE_PORT, logins = [] } = database;
  return [
    ...(hostNames === undefined ? [] : [{ name: 'HOLDFAST_HOST_PORT', value: String(hostPort) }]),
    ...logins.flatMap(({ user, password }, index) => [
      { name: `HOLDFAST_LOGIN_${index}`, value: escaped(user) },
      ...(password === undefined ? [] : [secretVariable(`HOLDFAST_PASSWORD_${index}`, password)]),
    ]),
    ...(primaryWait === undefined ? [] : [{ name: 'HOLDFAST_PRIMARY_WAIT', value: `${primaryWait}ms` }]),
    ...(queryStatistics === false ? [{ name: 'HOLDFAST_QUERY_STATISTICS', value: 'off' }] : []),
  ];
}

/** Returns the templates that use a part of `DATABASE_URL`, which a pod lacks if the database is external. */
export function unavailableParts(service: Service): { readonly name: string; readonly message: string }[] {
  return templatesOf(service).flatMap(([name, template]) => {
    const part = variablesIn(template).find(
      (used) => DATABASE_PARTS.includes(used) && !(used in service.env),
    );
    const message = `with an external database, a pod gets DATABASE_URL but no ${part}; take the value from a Secret`;
    return part === undefined ? [] : [{ name, message }];
  });
}

function locationVariables(app: App, service: Service): Record<string, string> {
  const { volumes, ports } = service;
  return {
    ...layoutVariables(service, {
      files: '',
      volume: (name) => volumes?.[name]?.path,
      port: (name) => ports?.[name]?.port,
    }),
    ...addressVariables(app, service, {
      host: ({ name }) => namesOf(app.name).service(name),
      port: (_, { port }) => port,
    }),
  };
}

function plainVariables(values: Readonly<Record<string, string>>): EnvVar[] {
  return Object.entries(values).map(([name, value]) => ({ name, value: escaped(value) }));
}

/** @throws UserError for an env file, which `deploy` replaces with a Secret */
export function environmentSets({ name: service, envFrom = [] }: Service): EnvFromSource[] {
  return envFrom.map(({ kind, name }) => {
    if (kind === 'file') throw notUploaded(`services.${service}.envFrom`);
    return kind === 'secret' ? { secretRef: { name } } : { configMapRef: { name } };
  });
}

export function notUploaded(where: string): UserError {
  return new UserError(
    `${where}: only \`holdfast deploy\` can upload a \`file\`; otherwise put it into a Secret or a ConfigMap`,
  );
}

/** The URL at which services reach each other. It is always HTTP, because no certificate covers this name. */
export function routerUrl({ name }: App): EnvVar {
  return { name: 'ROUTER_URL', value: `http://${namesOf(name).router}` };
}

/** The location of the handoff token in a service's containers. */
export const SESSION_TOKEN_FOLDER = '/var/run/holdfast-sessions';
export const SESSION_TOKEN_FILE = `${SESSION_TOKEN_FOLDER}/token`;

/**
 * Returns the handoff settings. An instance is drained before it gets SIGTERM, so its time after the signal is just
 * `stop`.
 */
function handoffVariables({ stateful, stop }: Service): EnvVar[] {
  if (stateful?.handoff !== true) return [];
  const variables = {
    HOLDFAST_SESSION_PORT: String(PORTS.sessions),
    ...sessionVariables(stateful, SESSION_TOKEN_FILE, stop),
  };
  return Object.entries(variables).map(([name, value]) => ({ name, value }));
}

function databaseUrls(app: App, service: Service): EnvVar[] {
  if (app.database === undefined || !hasDatabaseAccount(service)) return [];
  const hasReadUrl = hasSeveralServers(app.database) && !('DATABASE_READ_URL' in service.env);
  return [databaseUrl(app, accountKey(service)), ...(hasReadUrl ? [readUrl(app, service)] : [])];
}

function ledgerUrl({ name, ledger }: App, service: Service): EnvVar[] {
  const access = ledgerAccessOf(service);
  if (ledger === undefined || access === 'none') return [];
  return [secretVariable('LEDGER_URL', { secret: namesOf(name).ledger, key: LEDGER_URL_KEYS[access] })];
}

/** Returns `DATABASE_URL` for a service's account or the migrator's. */
export function databaseUrl(app: App, account: string): EnvVar {
  return secretVariable('DATABASE_URL', urlSource(app, account));
}

function readUrl({ name: app }: App, service: Service): EnvVar {
  const key = readKey(accountKey(service));
  return secretVariable('DATABASE_READ_URL', { secret: namesOf(app).urls, key });
}

/**
 * Returns the parts of `DATABASE_URL` as separate variables, except those that the file sets. An external database gets
 * none, because its URL is a single Secret value.
 */
function databaseParts(app: App, service: Service): EnvVar[] {
  const { database } = app;
  if (database === undefined || database.topology === 'external') return [];
  if (!hasDatabaseAccount(service) || !getsDatabaseParts(service)) return [];
  const { name, changesSchema, env } = service;
  const host = namesOf(app.name).database;
  const user = changesSchema ? migratorUser : serviceUser(name);
  const parts: EnvVar[] = [
    { name: 'DATABASE_HOST', value: host },
    { name: 'DATABASE_PORT', value: String(writePort(app, user)) },
    { name: 'DATABASE_NAME', value: database.name },
    { name: 'DATABASE_USER', value: user },
    secretVariable('DATABASE_PASSWORD', { secret: database.existingSecret ?? host, key: user }),
  ];
  return parts.filter((part) => !(part.name in env));
}

/**
 * Returns the migrator's variables: the account that may change the schema, and the replicas whose lag a backfill must
 * watch.
 */
export function migratorEnvironment(app: App): EnvVar[] {
  const { name, database } = app;
  const url = databaseUrl(app, MIGRATOR_KEY);
  if (database?.topology !== 'external' || database.replicas === undefined) return [url];
  const { replicas } = database;
  const source = replicas.kind === 'secret' ? replicas : { secret: namesOf(name).urls, key: REPLICAS_KEY };
  return [url, secretVariable('REPLICA_URLS', source)];
}

export interface SecretKey {
  readonly secret: string;
  readonly key: string;
}

/** Returns the Secret and key that hold an account's URL. */
export function urlSource({ name, database }: App, account: string): SecretKey {
  if (database?.topology === 'external' && database.url.kind === 'secret') return database.url;
  return { secret: namesOf(name).urls, key: account };
}

/** Lists all generated values of an application. */
export function generatedValues(app: App): GeneratedValue[] {
  return app.services.flatMap((service) =>
    Object.entries(service.env).flatMap(([name, source]) =>
      source.kind === 'generate' ? [{ key: `${service.name}.${name}`, bytes: source.bytes }] : [],
    ),
  );
}

/** Lists the Secret keys that a service's environment refers to. */
export function secretsOf(app: App, service: Service): SecretKey[] {
  return [...serviceEnvironment(app, service), ...proxyVariables(app, service)].flatMap(({ valueFrom }) => {
    const { name, key } = valueFrom?.secretKeyRef ?? {};
    return name === undefined || key === undefined ? [] : [{ secret: name, key }];
  });
}

interface VariableLocation {
  readonly app: App;
  readonly service: string;
  readonly name: string;
}

/** Kubernetes expands `$(NAME)` and turns `$$` into `$`, so every `$` is doubled. */
export function escaped(value: string): string {
  return value.replaceAll('$', '$$$$');
}

function variable(name: string, source: ValueSource, location: VariableLocation): EnvVar {
  const where = `services.${location.service}.env.${location.name}`;
  switch (source.kind) {
    case 'value':
      return { name, value: escaped(source.value) };
    case 'generate':
      return secretVariable(name, {
        secret: namesOf(location.app.name).generated,
        key: `${location.service}.${location.name}`,
      });
    case 'secret':
      return secretVariable(name, source);
    case 'configMap':
      return { name, valueFrom: { configMapKeyRef: { name: source.configMap, key: source.key } } };
    case 'template':
      return { name, value: expandTemplate(source.template, (used) => `$(${used})`, '$$') };
    case 'service': {
      const other = location.app.services.find((s) => s.name === source.service)?.env[source.key];
      if (other === undefined)
        throw new UserError(`${where}: the service "${source.service}" has no ${source.key}`);
      return variable(name, other, { ...location, service: source.service, name: source.key });
    }
    case 'from':
    case 'file':
      throw new UserError(
        `${where}: \`${source.kind}\` is for a machine; on a cluster put the value into a Secret and write ` +
          `{ secret: NAME, key: KEY }`,
      );
  }
}

function secretVariable(name: string, { secret, key }: SecretKey): EnvVar {
  return { name, valueFrom: { secretKeyRef: { name: secret, key } } };
}
