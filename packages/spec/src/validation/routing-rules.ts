/** Cross-field validation of host routes, redirects, rate limits, certificates, the Ingress and the Gateway. Pure. */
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
import type { AppDraft, Draft } from './draft.ts';
import { refusedKey, wrongValue, type RuleFinding } from './rule-findings.ts';

export function routingFindings(file: AppDraft): RuleFinding[] {
  return [
    ...checkStripPrefix(file),
    ...checkRedirects(file),
    ...checkRateLimits(file),
    ...checkTls(file),
    ...checkAcme(file),
    ...checkIngress(file),
    ...checkGateway(file),
  ];
}

function routeKeys(file: AppDraft): readonly string[] {
  return file.routes === undefined ? ['/'] : Object.keys(file.routes ?? {});
}

/** Returns the matches of all redirects and routes. */
function served(file: AppDraft): RequestMatch[] {
  return [...Object.keys(file.router?.redirects ?? {}), ...routeKeys(file)].map(parseMatch);
}

function checkStripPrefix(file: AppDraft): RuleFinding[] {
  return (file.router?.stripPrefix ?? []).flatMap((key, index) => {
    const problem = typeof key === 'string' ? whyNotStripped(file, key) : undefined;
    return problem === undefined ? [] : [wrongValue(['router', 'stripPrefix', String(index)], ...problem)];
  });
}

function whyNotStripped(file: AppDraft, key: string): [problem: string, expected: string] | undefined {
  const routes = routeKeys(file);
  if (!routes.includes(key))
    return [`there is no route ${JSON.stringify(key)}`, nearestName(key, routes) ?? 'a key of routes'];
  if (parseMatch(key).path === '/') return ['this route has no prefix to strip', 'a route such as /api'];
  const service = file.routes?.[key];
  if (typeof service !== 'string') return undefined;
  const stateful = file.services?.[service]?.stateful;
  if (stateful?.handoff !== true || stateful.key?.path === undefined) return undefined;
  return [
    `with handoff, the instances of ${service} read their key from the full path`,
    'another kind of stateful.key',
  ];
}

function checkRedirects(file: AppDraft): RuleFinding[] {
  return Object.keys(file.router?.redirects ?? {}).flatMap((key) => {
    if (file.routes?.[key] !== undefined)
      return [
        refusedKey(['router', 'redirects', key], 'routes has the same key, and only one of them can apply'),
      ];
    if (!loops(file, key)) return [];
    const expected = 'a target that a route serves, or another site';
    return [wrongValue(['router', 'redirects', key, 'to'], 'the redirects lead back to this one', expected)];
  });
}

/** Follows the redirects as a browser would, and returns whether `key` applies a second time. */
function loops(file: AppDraft, key: string): boolean {
  const redirects = new Map(Object.entries(file.router?.redirects ?? {}));
  const all = served(file).toSorted(byPrecedence);
  let request = parseMatch(key);
  for (let hop = 0; hop <= redirects.size; hop += 1) {
    const from = request;
    const { host = '', path = '' } = all.find((match) => matches(match, from)) ?? {};
    if (hop > 0 && host + path === key) return true;
    const next = redirected(from, path, redirects.get(host + path)?.to);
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
function redirected(
  request: RequestMatch,
  prefix: string,
  to: Draft<string> | undefined,
): RequestMatch | undefined {
  const parts = typeof to === 'string' ? /^(?:https?:\/\/([^/:]+))?(\/.*)?$/.exec(to) : null;
  if (parts === null) return undefined;
  const [, host = request.host, base = ''] = parts;
  return { host, path: `${base}/${request.path.slice(prefix.length)}`.replaceAll(/\/+/g, '/') };
}

function checkRateLimits(file: AppDraft): RuleFinding[] {
  const keys = Object.keys(file.router?.rateLimits ?? {});
  const all = served(file);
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
    .map((key) => refusedKey(['router', 'rateLimits', key], 'no route or redirect has this host'));
}

function checkTls(file: AppDraft): RuleFinding[] {
  const tls = file.router?.tls;
  if (!tls || tls.secret !== undefined) return [];
  if (tls.extraSecrets !== undefined)
    return [
      wrongValue(
        ['router', 'tls', 'secret'],
        'missing',
        'the name of the secret with the default certificate',
      ),
    ];
  if (tls.acme === undefined)
    return [wrongValue(['router', 'tls', 'secret'], 'missing', 'the name of a secret, or acme beside it')];
  return tls.nodePort !== undefined
    ? [refusedKey(['router', 'tls', 'nodePort'], 'routers on Kubernetes serve HTTPS only with a secret')]
    : [];
}

function checkAcme(file: AppDraft): RuleFinding[] {
  const tls = file.router?.tls;
  if (!tls?.acme || tls.acme.hosts !== undefined) return [];
  const hosts = hostsOf(served(file));
  const path = ['router', 'tls', 'acme', 'hosts'] as const;
  const wildcard = hosts.find(isWildcard);
  if (wildcard !== undefined && tls.secret === undefined) {
    const problem = `missing, and the HTTP-01 challenge cannot prove ${wildcard}`;
    return [wrongValue(path, problem, 'a list of its hosts, or a wildcard certificate in router.tls.secret')];
  }
  return hosts.every(isWildcard)
    ? [wrongValue(path, 'missing, and no route names a host', 'a list such as [shop.example]')]
    : [];
}

function checkIngress(file: AppDraft): RuleFinding[] {
  const ingress = file.router?.ingress;
  if (!ingress) return [];
  const expected = 'the name of a host such as shop.example, here or in routes';
  const lacksHost = ingress.host === undefined && hostsOf(routeKeys(file).map(parseMatch)).length === 0;
  return [
    ...(lacksHost ? [wrongValue(['router', 'ingress', 'host'], 'missing', expected)] : []),
    ...(ingress.issuer !== undefined && ingress.clusterIssuer !== undefined
      ? [refusedKey(['router', 'ingress', 'issuer'], 'a certificate has either an issuer or a clusterIssuer')]
      : []),
  ];
}

/** The Gateway API's limit for one HTTPRoute. */
const MOST_HOSTNAMES = 16;

function checkGateway(file: AppDraft): RuleFinding[] {
  const gateway = file.router?.gateway;
  if (!gateway) return [];
  const own = gateway.host;
  const hosts = new Set([...hostsOf(served(file)), ...(typeof own === 'string' ? [own] : [])]);
  if (hosts.size > MOST_HOSTNAMES) {
    const expected = `at most ${MOST_HOSTNAMES}, as an HTTPRoute allows; a wildcard counts as one`;
    return [wrongValue(['router', 'gateway'], `the application has ${hosts.size} hosts`, expected)];
  }
  if (own !== undefined || hosts.size === 0 || hostsOf(routeKeys(file).map(parseMatch)).length > 0) return [];
  const problem = 'missing, so the Gateway would forward only the hosts that are redirected';
  return [wrongValue(['router', 'gateway', 'host'], problem, 'the name of a host such as shop.example')];
}
