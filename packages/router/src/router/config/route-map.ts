/**
 * The map in which HAProxy looks up a request's route or redirect. HAProxy keeps it in a tree and returns the longest
 * key that matches, so the cost of a request does not depend on the number of routes. Pure.
 *
 * A key is a scope and a path that ends in a slash, so that only whole segments match. A value is the name of a backend,
 * followed by the fields that this backend needs:
 *
 *     blog.examplePATH/api/ api|/api
 *     *.blog.examplePATH/ tenants
 *     ANY/old/ holdfast_redirect|/old|302|/new|/new/
 *     OWN/ holdfast_no_route|a.example and b.example
 */
import { shortDigest, UserError } from '@holdfast/base';
import { token } from '@holdfast/base/haproxy';
import { listed } from '@holdfast/base/text';
import type { Redirect, RequestMatch, Route } from '../../options.ts';
import { byPath, byPrecedence, hostsOf, isWildcard } from '../../request-match.ts';
import type { RouterSpec } from './router-spec.ts';

/** The backends that respond with 404 and with a redirect. No service can have these names. */
export const NO_ROUTE_BACKEND = 'holdfast_no_route';
export const REDIRECT_BACKEND = 'holdfast_redirect';

/**
 * The words that end a key's scope: a host, every host, or the router itself. A request's host is looked up in lower
 * case, so whatever it contains, it cannot imitate them.
 */
export const SCOPES = { host: 'PATH', any: 'ANY', own: 'OWN' } as const;

const EXTENSION = '.routes';

export interface RouteMap {
  /** The name depends on the content, so a configuration never meets the map of another one. */
  readonly file: string;
  readonly text: string;
}

type Routing = Pick<RouterSpec, 'routes' | 'redirects'>;

/** Several hosts have different routes for this path. */
interface AmbiguousPath extends RequestMatch {
  readonly hosts: readonly string[];
}

export type RouteRule = (Route | Redirect | AmbiguousPath) & {
  /** Set if the rule applies only to requests for the router itself. */
  readonly isForOwnHost?: true;
};

/** Returns whether the path alone chooses a service, and nothing else happens. The map's keys then have no scope. */
export function isByPathAlone({ routes, redirects = [] }: Routing): boolean {
  return (
    redirects.length === 0 &&
    routes.every(({ host, stripPrefix }) => host === undefined && stripPrefix === undefined)
  );
}

/**
 * Returns undefined if every request goes to the same backend.
 * @throws UserError when a host, path or URL cannot be written into the map
 */
export function routeMap(spec: Routing): RouteMap | undefined {
  const hasScopes = !isByPathAlone(spec);
  const rules = routeRules(spec).filter(({ path }) => hasScopes || path !== '/');
  if (rules.length === 0) return undefined;
  const text = rules
    .map((rule) => `${hasScopes ? scopeOf(rule) : ''}${asFolder(rule.path)} ${fieldsOf(rule).join('|')}\n`)
    .join('');
  return { file: `${shortDigest(text)}${EXTENSION}`, text };
}

export function isRouteMapFile(name: string): boolean {
  return name.endsWith(EXTENSION);
}

function scopeOf({ host, isForOwnHost }: RouteRule): string {
  if (host === undefined) return isForOwnHost === true ? SCOPES.own : SCOPES.any;
  return `${isWildcard(host) ? `*${token(host.slice(1), 'host')}` : token(host, 'host')}${SCOPES.host}`;
}

function fieldsOf(rule: RouteRule): string[] {
  if ('hosts' in rule) return [NO_ROUTE_BACKEND, listed(rule.hosts)];
  if ('to' in rule) return [REDIRECT_BACKEND, rule.path, String(rule.status), rule.to, asFolder(rule.to)];
  return [token(rule.service, 'service'), ...(rule.stripPrefix === true ? [rule.path] : [])];
}

/** Returns a path or URL with a final slash. It rejects every character that could end a key, a field or a line. */
function asFolder(text: string): string {
  if (/^[\w.~:/%-]+$/.test(text)) return text.replace(/\/?$/, '/');
  throw new UserError(`The router cannot use the path or URL ${JSON.stringify(text)}`);
}

/**
 * Returns the rules, of which the first that matches applies. A request for the router itself that no other rule
 * matches gets the host routes by their paths alone, so that ROUTER_URL and the address in `status` work.
 */
export function routeRules({
  routes,
  redirects = [],
}: Pick<RouterSpec, 'routes' | 'redirects'>): RouteRule[] {
  const ofHosts = routes.filter(({ host }) => host !== undefined).toSorted(byPath);
  const byPathAlone = [...Map.groupBy(ofHosts, ({ path }) => path)].map(([path, all]): RouteRule => {
    const [first] = all;
    const isSame = ({ service, stripPrefix }: Route): boolean =>
      service === first?.service && stripPrefix === first.stripPrefix;
    const target = first !== undefined && all.every(isSame) ? first : { path, hosts: hostsOf(all) };
    return { ...target, host: undefined, isForOwnHost: true };
  });
  return [...[...redirects, ...routes].toSorted(byPrecedence), ...byPathAlone];
}
