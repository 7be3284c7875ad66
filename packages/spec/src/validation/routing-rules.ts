/** Cross-field validation of host routes, redirects, rate limits, certificates, the Ingress and the Gateway. Pure. */
import { entriesOf, isMap, keysOf, valueAt } from '@holdfast/base';
import { nearestName } from '@holdfast/base/text';
import {
  byPrecedence,
  coversHost,
  hostsOf,
  isWildcard,
  matches,
  parseMatch,
  type RequestMatch,
} from '@holdfast/router/options';
import type { ValidationFinding } from './finding.ts';

/** Returns the findings in a file's raw data. */
export function routingFindings(data: unknown): ValidationFinding[] {
  return [
    ...checkStripPrefix(data),
    ...checkRedirects(data),
    ...checkRateLimits(data),
    ...checkTls(data),
    ...checkAcme(data),
    ...checkIngress(data),
    ...checkGateway(data),
  ];
}

function wrongValue(path: readonly string[], problem: string, expected: string): ValidationFinding {
  return { path: ['router', ...path], part: 'value', message: `${problem}; expected ${expected}`, expected };
}

function wrongKey(path: readonly string[], why: string): ValidationFinding {
  return { path: ['router', ...path], part: 'key', message: `remove it: ${why}`, expected: 'no such key' };
}

function has(data: unknown, ...path: readonly string[]): boolean {
  return valueAt(data, 'router', ...path) !== undefined;
}

function routeKeys(data: unknown): readonly string[] {
  const routes = valueAt(data, 'routes');
  return routes === undefined ? ['/'] : keysOf(routes);
}

/** Returns the matches of all redirects and routes. */
function served(data: unknown): RequestMatch[] {
  return [...keysOf(valueAt(data, 'router', 'redirects')), ...routeKeys(data)].map(parseMatch);
}

function checkStripPrefix(data: unknown): ValidationFinding[] {
  const list = valueAt(data, 'router', 'stripPrefix');
  if (!Array.isArray(list)) return [];
  return list.flatMap((key: unknown, index) => {
    const problem = typeof key === 'string' ? whyNotStripped(data, key) : undefined;
    return problem === undefined ? [] : [wrongValue(['stripPrefix', String(index)], ...problem)];
  });
}

function whyNotStripped(data: unknown, key: string): [problem: string, expected: string] | undefined {
  const routes = routeKeys(data);
  if (!routes.includes(key))
    return [`there is no route ${JSON.stringify(key)}`, nearestName(key, routes) ?? 'a key of routes'];
  if (parseMatch(key).path === '/') return ['this route has no prefix to strip', 'a route such as /api'];
  const service = String(valueAt(data, 'routes', key));
  const stateful = valueAt(data, 'services', service, 'stateful');
  if (valueAt(stateful, 'handoff') !== true || valueAt(stateful, 'key', 'path') === undefined)
    return undefined;
  return [
    `with handoff, the instances of ${service} read their key from the full path`,
    'another kind of stateful.key',
  ];
}

function checkRedirects(data: unknown): ValidationFinding[] {
  return keysOf(valueAt(data, 'router', 'redirects')).flatMap((key) => {
    if (valueAt(data, 'routes', key) !== undefined)
      return [wrongKey(['redirects', key], 'routes has the same key, and only one of them can apply')];
    if (!loops(data, key)) return [];
    const expected = 'a target that a route serves, or another site';
    return [wrongValue(['redirects', key, 'to'], 'the redirects lead back to this one', expected)];
  });
}

/** Follows the redirects as a browser would, and returns whether `key` applies a second time. */
function loops(data: unknown, key: string): boolean {
  const redirects = new Map(entriesOf(valueAt(data, 'router', 'redirects')));
  const all = served(data).toSorted(byPrecedence);
  let request = parseMatch(key);
  for (let hop = 0; hop <= redirects.size; hop += 1) {
    const from = request;
    const { host = '', path = '' } = all.find((match) => matches(match, from)) ?? {};
    if (hop > 0 && host + path === key) return true;
    const next = redirected(from, path, valueAt(redirects.get(host + path), 'to'));
    // Only the file's own host names are known to lead to this router.
    if (next === undefined || !(next.host === from.host || isServed(all, next.host))) return false;
    request = next;
  }
  return false;
}

function isServed(all: readonly RequestMatch[], host = ''): boolean {
  return hostsOf(all).some((pattern) => coversHost(pattern, host));
}

/** Returns undefined for a URL with a port, which may be another server on the same host. */
function redirected(request: RequestMatch, prefix: string, to: unknown): RequestMatch | undefined {
  const parts = typeof to === 'string' ? /^(?:https?:\/\/([^/:]+))?(\/.*)?$/.exec(to) : null;
  if (parts === null) return undefined;
  const [, host = request.host, base = ''] = parts;
  return { host, path: `${base}/${request.path.slice(prefix.length)}`.replaceAll(/\/+/g, '/') };
}

function checkRateLimits(data: unknown): ValidationFinding[] {
  const keys = keysOf(valueAt(data, 'router', 'rateLimits'));
  const all = served(data);
  const isReachable = ({ host }: RequestMatch): boolean =>
    all.some(
      (other) =>
        host === undefined ||
        other.host === undefined ||
        coversHost(other.host, host) ||
        coversHost(host, other.host),
    );
  return keys
    .filter((key) => !isReachable(parseMatch(key)))
    .map((key) => wrongKey(['rateLimits', key], 'no route or redirect has this host'));
}

function checkTls(data: unknown): ValidationFinding[] {
  if (!isMap(valueAt(data, 'router', 'tls')) || has(data, 'tls', 'secret')) return [];
  if (has(data, 'tls', 'extraSecrets'))
    return [wrongValue(['tls', 'secret'], 'missing', 'the name of the secret with the default certificate')];
  if (!has(data, 'tls', 'acme'))
    return [wrongValue(['tls', 'secret'], 'missing', 'the name of a secret, or acme beside it')];
  return has(data, 'tls', 'nodePort')
    ? [wrongKey(['tls', 'nodePort'], 'routers on Kubernetes serve HTTPS only with a secret')]
    : [];
}

function checkAcme(data: unknown): ValidationFinding[] {
  if (!isMap(valueAt(data, 'router', 'tls', 'acme')) || has(data, 'tls', 'acme', 'hosts')) return [];
  const hosts = hostsOf(served(data));
  const path = ['tls', 'acme', 'hosts'];
  const wildcard = hosts.find(isWildcard);
  if (wildcard !== undefined && !has(data, 'tls', 'secret')) {
    const problem = `missing, and the HTTP-01 challenge cannot prove ${wildcard}`;
    return [wrongValue(path, problem, 'a list of its hosts, or a wildcard certificate in router.tls.secret')];
  }
  return hosts.every(isWildcard)
    ? [wrongValue(path, 'missing, and no route names a host', 'a list such as [shop.example]')]
    : [];
}

function checkIngress(data: unknown): ValidationFinding[] {
  if (!isMap(valueAt(data, 'router', 'ingress'))) return [];
  const expected = 'the name of a host such as shop.example, here or in routes';
  const lacksHost = !has(data, 'ingress', 'host') && hostsOf(routeKeys(data).map(parseMatch)).length === 0;
  return [
    ...(lacksHost ? [wrongValue(['ingress', 'host'], 'missing', expected)] : []),
    ...(has(data, 'ingress', 'issuer') && has(data, 'ingress', 'clusterIssuer')
      ? [wrongKey(['ingress', 'issuer'], 'a certificate has either an issuer or a clusterIssuer')]
      : []),
  ];
}

/** The Gateway API's limit for one HTTPRoute. */
const MOST_HOSTNAMES = 16;

function checkGateway(data: unknown): ValidationFinding[] {
  if (!isMap(valueAt(data, 'router', 'gateway'))) return [];
  const own = valueAt(data, 'router', 'gateway', 'host');
  const hosts = new Set([...hostsOf(served(data)), ...(typeof own === 'string' ? [own] : [])]);
  if (hosts.size > MOST_HOSTNAMES) {
    const expected = `at most ${MOST_HOSTNAMES}, as an HTTPRoute allows; a wildcard counts as one`;
    return [wrongValue(['gateway'], `the application has ${hosts.size} hosts`, expected)];
  }
  if (own !== undefined || hosts.size === 0 || hostsOf(routeKeys(data).map(parseMatch)).length > 0) return [];
  const problem = 'missing, so the Gateway would forward only the hosts that are redirected';
  return [wrongValue(['gateway', 'host'], problem, 'the name of a host such as shop.example')];
}
