/** Rewrites what points at another container, so that it uses the variables that Holdfast sets. Pure. */
import { credentialPart, DATABASE_NAME, databasesIn, hostsBeside, pointsAt } from './database-use.ts';
import { placeholder } from './project/placeholder.ts';
import { HOST_WORD, isOneOf, referencesIn, replaceReferences } from './references.ts';
import type { Peer, ServiceContext } from './translation.ts';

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
export function clusterHost({ isDatabase, name }: Peer, { app }: ServiceContext): string {
  return `${app}-${isDatabase ? 'database' : name}`;
}

function ofDatabase(part: string, value?: string): string {
  return placeholder({ kind: 'provided', name: `DATABASE_${part}`, value });
}

function addressOf(
  peer: Peer,
  context: ServiceContext,
  called?: number,
): Record<'host' | 'port' | 'address', string> {
  context.reached.add(peer);
  const name = clusterHost(peer, context);
  if (peer.isDatabase) {
    const [host, port] = [ofDatabase('HOST', name), ofDatabase('PORT', '3306')];
    return { host, port, address: `${host}:${port}` };
  }
  const { port, name: portName } =
    peer.ports.find((candidate) => candidate.port === called) ?? peer.ports[0] ?? {};
  const variable = (value: string, ...words: (string | undefined)[]): string =>
    placeholder({
      kind: 'provided',
      name: ['HOLDFAST', peer.name, ...words].filter(Boolean).join('_').replaceAll('-', '_').toUpperCase(),
      value,
    });
  return {
    host: variable(name, 'HOST'),
    port: variable(String(port), portName, 'PORT'),
    address: variable(`${name}:${port}`, portName, 'ADDRESS'),
  };
}

function reachable({ peers, peer: self }: ServiceContext): Peer[] {
  return peers.filter((peer) => peer !== self && peer.ports.length > 0);
}

/** The name must say that it is a host, because `CACHE_DRIVER: redis` does not point at a service called redis. */
function bareHost(name: string, value: string, context: ServiceContext): string | undefined {
  const peer = reachable(context).find(({ hosts }) => isOneOf(hosts, value));
  const note = (message: string): void => context.note(`environment.${name}`, message);
  if (peer === undefined) {
    if (HOST_WORD.test(name)) noteUnreachable(`//${value}`, `environment.${name}`, context);
    return undefined;
  }
  if (!HOST_WORD.test(name)) {
    if (
      !/DRIVER|TYPE|CONNECTION|STORE|CLIENT|ENGINE|ADAPTER|BACKEND|DIALECT|VENDOR|NAME|USER|PASS|DATABASE$/i.test(
        name,
      )
    )
      note(`kept as text; if it is a host name, that is now ${clusterHost(peer, context)}`);
    return undefined;
  }
  const { host, port, address } = addressOf(peer, context);
  const { variables, image } = context.peer;
  if (TAKES_PORT.test(name) || (name === 'MYSQL_HOST' && image.name.includes('nextcloud'))) return address;
  const prefix = name.replace(HOST_WORD, '');
  if (!Object.keys(variables).some((other) => other.startsWith(prefix) && /PORT(_NUMBER)?$/i.test(other)))
    note(`has no port; on a machine, also pass ${port}`);
  return host;
}

function barePort(name: string, value: string, context: ServiceContext): string | undefined {
  if (!/(?<!RE|IM|EX|SUP|TRANS)PORT(_NUMBER)?$/i.test(name)) return undefined;
  const beside = hostsBeside(name, context.peer);
  const peer = reachable(context).find((other) => beside.some((host) => pointsAt(host.value, other)));
  const isItsPort =
    peer !== undefined && (peer.isDatabase || peer.ports.some(({ port }) => String(port) === value));
  return isItsPort ? addressOf(peer, context, Number(value)).port : undefined;
}

function credential(name: string, value: string, context: ServiceContext): string | undefined {
  const part = context.database && credentialPart(name, value, context.peer, context.database);
  if (part === undefined) return undefined;
  return part === 'NAME' && !isLive([value], `environment.${name}`, context) ? value : ofDatabase(part);
}

/** Notes any other database, which must never lead to the live one. */
function isLive(names: readonly string[], path: string, { databaseName, note }: ServiceContext): boolean {
  const other = names.find((name) => name !== databaseName);
  if (other !== undefined && other !== '')
    note(
      path,
      `still names the database ${other}, which Holdfast does not create; it needs a server or an application of its own`,
    );
  return other === undefined;
}

function isPublished(port: number, { peers }: ServiceContext): boolean {
  return peers.some(({ ports }) => ports.some(({ published }) => published === port));
}

/** A name with a dot may also be a public one, which keeps working. */
function noteUnreachable(text: string, path: string, context: ServiceContext): void {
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
  const working = reachable(context).flatMap(({ hosts }) => hosts);
  const lost = context.allHosts.filter((host) => !working.includes(host) && !host.includes('.'));
  for (const { host } of referencesIn(text, lost)) {
    const advice = context.peer.hosts.includes(host)
      ? `use localhost or ${clusterHost(context.peer, context)}`
      : 'that service is left out or has no `port`';
    context.note(path, `the host ${host} no longer exists; ${advice}`);
  }
}

/** Rewrites only hosts and ports. */
export function withHosts(text: string, path: string, context: ServiceContext): string {
  noteUnreachable(text, path, context);
  return reachable(context).reduce(
    (before, peer) =>
      replaceReferences(
        before,
        peer.hosts,
        ({ port, isUrl }) => addressOf(peer, context, port)[isUrl || port !== undefined ? 'address' : 'host'],
      ),
    text,
  );
}

/** One URL or connection string. Some of the latter's keys have a space in them. */
const CONNECTION = /(?:; +| += +|(?<=user|data|initial) |[^\s"'])+/gi;
const CLIENT_COMMAND = /\b(?:mysql|mariadb)(?:-?(?:admin|dump|check))?\s[^;&|\n]*/g;

/** Also rewrites the account and the name in each connection to the database. */
export function withAddresses(text: string, path: string, context: ServiceContext): string {
  const { database } = context;
  if (database === undefined) return withHosts(text, path, context);
  const isOurs = (part: string): boolean =>
    pointsAt(part, database) && isLive(databasesIn(part), path, context);
  const [user, password] = [ofDatabase('USER'), ofDatabase('PASSWORD')];
  const rewritten = text
    .replace(CLIENT_COMMAND, (command) =>
      isOurs(command)
        ? command
            .replace(/(\s(?:-u\s*|--user[=\s]))("[^"]*"|'[^']*'|[^\s"']+)/, `$1${user}`)
            .replace(/(\s(?:-p|--password=))("[^"]*"|'[^']*'|[^\s"']+)/, `$1${password}`)
        : command,
    )
    .replace(CONNECTION, (connection) =>
      isOurs(connection)
        ? connection
            .replace(/(?<=\/\/)[^/]*@|[^/=]*@(?=tcp\()/, `${user}:${password}@`)
            .replace(DATABASE_NAME, `$1${ofDatabase('NAME')}`)
            .replace(/\b((?:user ?(?:id|name)?|uid) *= *)[^;&]*/i, `$1${user}`)
            .replace(/\b((?:password|pwd) *= *)[^;&]*/i, `$1${password}`)
            .replace(/\b(port *= *)\d+/i, `$1${ofDatabase('PORT', '3306')}`)
        : connection,
    );
  return withHosts(rewritten, path, context);
}
