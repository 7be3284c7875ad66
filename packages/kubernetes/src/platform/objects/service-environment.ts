/** The environment of a service's containers. Plain values are inlined, and secrets are referenced. Pure. */
import type { EnvFromSource, EnvVar } from 'kubernetes-types/core/v1.js';
import { UserError } from '@holdfast/base';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { sessionVariables } from '@holdfast/sessions/protocol';
import {
  allowsStaleReads,
  staleReadsVariable,
  accountOf,
  addressVariables,
  DATABASE_PARTS,
  databaseNamesOf,
  expandTemplate,
  getsDatabaseParts,
  hasDatabaseAccount,
  hasSqlProxy,
  layoutVariables,
  ledgerAccessOf,
  otherUrlVariables,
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
import {
  migratorLogin,
  proxyKey,
  readKey,
  REPLICAS_KEY,
  serviceLogin,
  urlKey,
  urlSource,
  type Login,
  type SecretKey,
} from './url-keys.ts';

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
  if (!hasSqlProxy(app, service)) return withCurrentReads(app, service, variables);
  const secret = namesOf(app.name).urls;
  const key = urlKey(app, serviceLogin(app, service));
  const proxied = [
    ...otherUrlVariables(service).map(([variable, database]) =>
      secretVariable(variable, { secret, key: proxyKey(urlKey(app, serviceLogin(app, service, database))) }),
    ),
    secretVariable('DATABASE_URL', { secret, key: proxyKey(key) }),
    secretVariable('DATABASE_READ_URL', { secret, key: proxyKey(readKey(key)) }),
    ...(usesPartsTogether(service)
      ? plainVariables({ DATABASE_HOST: PROXY_HOST, DATABASE_PORT: String(PORTS.proxyWrites) })
      : []),
  ].filter(({ name }) => !(name in service.env));
  return variables.map((direct) => proxied.find(({ name }) => name === direct.name) ?? direct);
}

/** Without the SQL proxy nothing waits for a replica, so reads go to the primary unless they may be stale. */
export function withCurrentReads(app: App, service: Service, variables: readonly EnvVar[]): EnvVar[] {
  const isHoldfasts = ({ name }: EnvVar): boolean => name === 'DATABASE_READ_URL' && !(name in service.env);
  return variables.map((one) =>
    isHoldfasts(one) && !allowsStaleReads(app)
      ? secretVariable(one.name, urlSource(app, serviceLogin(app, service)))
      : one,
  );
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
  const isOfService = ({ databases }: Pick<Service, 'databases'>): boolean =>
    databases?.some((name) => databaseNamesOf(app, service).includes(name)) ?? true;
  return [
    ...(hostNames === undefined ? [] : [{ name: 'HOLDFAST_HOST_PORT', value: String(hostPort) }]),
    ...logins
      .filter(isOfService)
      .flatMap(({ user, password }, index) => [
        { name: `HOLDFAST_LOGIN_${index}`, value: escaped(user) },
        ...(password === undefined ? [] : [secretVariable(`HOLDFAST_PASSWORD_${index}`, password)]),
      ]),
    ...(primaryWait === undefined ? [] : [{ name: 'HOLDFAST_PRIMARY_WAIT', value: `${primaryWait}ms` }]),
    ...(service.spreadReads === true ? [{ name: 'HOLDFAST_SPREAD_READS', value: 'on' }] : []),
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
  const others = otherUrlVariables(service).map(([variable, database]) =>
    secretVariable(variable, urlSource(app, serviceLogin(app, service, database))),
  );
  return [
    databaseUrl(app, serviceLogin(app, service)),
    ...(hasReadUrl ? [readUrl(app, service)] : []),
    ...Object.entries(staleReadsVariable(app, service)).map(([name, value]) => ({ name, value })),
    ...others,
  ];
}

function ledgerUrl({ name, ledger }: App, service: Service): EnvVar[] {
  const access = ledgerAccessOf(service);
  if (ledger === undefined || access === 'none') return [];
  return [secretVariable('LEDGER_URL', { secret: namesOf(name).ledger, key: LEDGER_URL_KEYS[access] })];
}

/** Returns `DATABASE_URL`, by default for the main database's migrator. */
export function databaseUrl(app: App, login: Login = migratorLogin(app)): EnvVar {
  return secretVariable('DATABASE_URL', urlSource(app, login));
}

function readUrl(app: App, service: Service): EnvVar {
  const key = readKey(urlKey(app, serviceLogin(app, service)));
  return secretVariable('DATABASE_READ_URL', { secret: namesOf(app.name).urls, key });
}

/**
 * Returns the parts of `DATABASE_URL` as separate variables, except those that the file sets. An external database gets
 * none, because its URL is a single Secret value.
 */
function databaseParts(app: App, service: Service): EnvVar[] {
  const { database } = app;
  if (database === undefined || database.topology === 'external') return [];
  if (!hasDatabaseAccount(service) || !getsDatabaseParts(service)) return [];
  const { env } = service;
  const host = namesOf(app.name).database;
  const user = accountOf(app, service);
  const parts: EnvVar[] = [
    { name: 'DATABASE_HOST', value: host },
    { name: 'DATABASE_PORT', value: String(writePort(app, user)) },
    { name: 'DATABASE_NAME', value: databaseNamesOf(app, service)[0] },
    { name: 'DATABASE_USER', value: user },
    secretVariable('DATABASE_PASSWORD', { secret: database.existingSecret ?? host, key: user }),
  ];
  return parts.filter((part) => !(part.name in env));
}

/**
 * Returns the migrator's variables: the account that may change the schema, and the replicas whose lag a backfill must
 * watch.
 */
export function migratorEnvironment(app: App, migrated: string): EnvVar[] {
  const { name, database } = app;
  const url = databaseUrl(app, migratorLogin(app, migrated));
  if (database?.topology !== 'external' || database.replicas === undefined) return [url];
  const { replicas } = database;
  const source = replicas.kind === 'secret' ? replicas : { secret: namesOf(name).urls, key: REPLICAS_KEY };
  return [url, secretVariable('REPLICA_URLS', source)];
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
