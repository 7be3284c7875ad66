/**
 * On a cluster the old names and logins work, so nothing is rewritten for it. A machine has no such names, so in a project that can run
 * there, the variables that point at another container use Holdfast's. Pure.
 */
import { credentialPart, DATABASE_NAME, databasesIn, hostsBeside, pointsAt } from './database-use.ts';
import { placeholder, placeholdersIn } from './project/placeholder.ts';
import { HOST_WORD, isOneOf, referencesIn, replaceReferences } from './references.ts';
import type { KeptService, ServiceContext } from './translation.ts';

/** Variables of well-known images that take `host:port`, and have no companion for the port. */
const TAKES_PORT =
  /^(WORDPRESS_DB_HOST|JOOMLA_DB_HOST|YOURLS_DB_HOST|MATOMO_DATABASE_HOST|(GITEA|FORGEJO)__database__HOST)$/;

/** Returns the value with placeholders for Holdfast's variables, or unchanged if it does not point at a container. */
export function pointedValue(name: string, value: string, context: ServiceContext): string {
  return (
    barePort(name, value, context) ??
    credential(name, value, context) ??
    bareHost(name, value, context) ??
    withAddresses(value, `environment.${name}`, context)
  );
}

/** The name of a service's or the database's Kubernetes Service. */
function clusterHost({ isDatabase, name }: KeptService, { app }: ServiceContext): string {
  return `${app}-${isDatabase ? 'database' : name}`;
}

function ofDatabase(part: string, value?: string): string {
  return placeholder({ kind: 'provided', name: `DATABASE_${part}`, value });
}

function addressOf(
  service: KeptService,
  context: ServiceContext,
  called?: number,
): Record<'host' | 'port' | 'address', string> {
  const name = clusterHost(service, context);
  if (service.isDatabase) {
    const host = ofDatabase('HOST', name);
    const port = ofDatabase('PORT', '3306');
    return { host, port, address: `${host}:${port}` };
  }
  const { port, name: portName } =
    service.ports.find((candidate) => candidate.port === called) ?? service.ports[0] ?? {};
  const variable = (value: string, ...words: (string | undefined)[]): string =>
    placeholder({
      kind: 'provided',
      name: ['HOLDFAST', service.name, ...words].filter(Boolean).join('_').replaceAll('-', '_').toUpperCase(),
      value,
    });
  return {
    host: variable(name, 'HOST'),
    port: variable(String(port), portName, 'PORT'),
    address: variable(`${name}:${port}`, portName, 'ADDRESS'),
  };
}

function reachable({ rewritten, service: self }: ServiceContext): KeptService[] {
  return rewritten.filter((service) => service !== self && service.ports.length > 0);
}

/** The name must say that it is a host, because `CACHE_DRIVER: redis` does not point at a service called redis. */
function bareHost(name: string, value: string, context: ServiceContext): string | undefined {
  const service = reachable(context).find(({ hosts }) => isOneOf(hosts, value));
  if (service === undefined) {
    if (HOST_WORD.test(name)) noteUnreachable(`//${value}`, `environment.${name}`, context);
    return undefined;
  }
  if (!HOST_WORD.test(name)) return undefined;
  const { host, address } = addressOf(service, context);
  const takesPort =
    TAKES_PORT.test(name) || (name === 'MYSQL_HOST' && context.service.image.name.includes('nextcloud'));
  return takesPort ? address : host;
}

function barePort(name: string, value: string, context: ServiceContext): string | undefined {
  if (!/(?<!RE|IM|EX|SUP|TRANS)PORT(_NUMBER)?$/i.test(name)) return undefined;
  const beside = hostsBeside(name, context.service);
  const service = reachable(context).find((other) => beside.some((host) => pointsAt(host.value, other)));
  const isItsPort =
    service !== undefined && (service.isDatabase || service.ports.some(({ port }) => String(port) === value));
  return isItsPort ? addressOf(service, context, Number(value)).port : undefined;
}

function credential(name: string, value: string, context: ServiceContext): string | undefined {
  const database = context.rewritten.find(({ isDatabase }) => isDatabase);
  const part = database && credentialPart(name, value, context.service, database);
  if (part === undefined) return undefined;
  return part === 'NAME' ? databaseName(value, context) : ofDatabase(part);
}

/** `DATABASE_NAME` has only the service's first database, so the others keep their names. */
function databaseName(name: string, { reached: [first] }: ServiceContext): string {
  return name === first ? ofDatabase('NAME') : name;
}

/** A connection to a database that the account does not reach is not rewritten. */
function isReached(names: readonly string[], { reached }: ServiceContext): boolean {
  return names.every((name) => reached.includes(name));
}

function isPublished(port: number, { services }: ServiceContext): boolean {
  return services.some(({ ports }) => ports.some(({ published }) => published === port));
}

/** A name with a dot may also be a public one, which keeps working. */
export function noteUnreachable(text: string, path: string, context: ServiceContext): void {
  for (const [, host = '', port] of text.matchAll(/\bhttps?:\/\/([\w.-]+):(\d+)(?![^/\s]*@)/g))
    if (
      path.startsWith('environment.') &&
      !context.allHosts.includes(host) &&
      isPublished(Number(port), context)
    )
      context.note(
        path,
        `${host}:${port} is a port that Compose published; on a cluster, use the application's URL`,
      );
  const working = context.services.filter(({ ports }) => ports.length > 0).flatMap(({ hosts }) => hosts);
  const lost = context.allHosts.filter((host) => !working.includes(host) && !host.includes('.'));
  for (const { host } of referencesIn(text, lost))
    context.note(path, `the host ${host} no longer exists; that service is left out or has no \`port\``);
}

/** Rewrites only hosts and ports. */
function withHosts(text: string, path: string, context: ServiceContext): string {
  noteUnreachable(text, path, context);
  return reachable(context).reduce(
    (before, service) =>
      replaceReferences(
        before,
        service.hosts,
        ({ port, isUrl }) =>
          addressOf(service, context, port)[isUrl || port !== undefined ? 'address' : 'host'],
      ),
    text,
  );
}

/** One URL or connection string. Some of the latter's keys have a space in them. */
const CONNECTION = /(?:; +| += +|(?<=user|data|initial) |[^\s"'])+/gi;

/** Also rewrites the account and the name in each connection to the database. */
function withAddresses(text: string, path: string, context: ServiceContext): string {
  const database = context.rewritten.find(({ isDatabase }) => isDatabase);
  if (database === undefined) return withHosts(text, path, context);
  const isOurs = (part: string): boolean => pointsAt(part, database) && isReached(databasesIn(part), context);
  const user = ofDatabase('USER');
  const password = ofDatabase('PASSWORD');
  const rewritten = text.replace(CONNECTION, (connection) =>
    isOurs(connection)
      ? connection
          .replace(/(?<=\/\/)[^/]*@|[^/=]*@(?=tcp\()/, `${user}:${password}@`)
          .replace(DATABASE_NAME, (_, before: string, name: string) => before + databaseName(name, context))
          .replace(/\b((?:user ?(?:id|name)?|uid) *= *)[^;&]*/i, `$1${user}`)
          .replace(/\b((?:password|pwd) *= *)[^;&]*/i, `$1${password}`)
          .replace(/\b(port *= *)\d+/i, `$1${ofDatabase('PORT', '3306')}`)
      : connection,
  );
  return withHosts(rewritten, path, context);
}

/**
 * Returns the containers whose addresses are rewritten in a service's variables. A login that is partly in the code must stay whole, so
 * the database is among them only if the variables have all of its address and account.
 */
export function rewrittenServices(context: ServiceContext): readonly KeptService[] {
  const trial = { ...context, rewritten: context.services, note: () => undefined };
  const used = Object.entries(context.service.variables).flatMap(([name, value]) =>
    placeholdersIn(pointedValue(name, value, trial)),
  );
  const isWhole = ['HOST', 'PORT', 'USER', 'PASSWORD'].every((part) =>
    used.some(({ name }) => name === `DATABASE_${part}`),
  );
  return context.services.filter(({ isDatabase }) => isWhole || !isDatabase);
}
