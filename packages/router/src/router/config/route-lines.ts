/**
 * The part of HAProxy's configuration that chooses a request's service, redirects it, or strips its prefix. What differs
 * between routes is in the map (`route-map.ts`), so the number of these lines does not depend on the number of routes.
 */
import { quoted, token } from '@holdfast/base/haproxy';
import { isWildcard } from '../../request-match.ts';
import { configuredHosts, HOST, IS_OWN_HOST, NAMED_HOST_VARIABLE, SLASHES } from './request-conditions.ts';
import { isByPathAlone, NO_ROUTE_BACKEND, REDIRECT_BACKEND, routeMap, SCOPES } from './route-map.ts';
import { HAS_SUCCESSOR } from './router-shutdown.ts';
import type { RouterSpec } from './router-spec.ts';

/** The variable with the map's value for the request. */
const ROUTE = 'txn.route';
const IS_ROUTED = `{ var(${ROUTE}) -m found }`;
/** The variable with the request's path. `OPTIONS *` has none, and gets the route for `/`. */
const PATH = 'txn.path';

/**
 * Returns the frontend's last lines. The most common application, with one service, looks nothing up.
 * @param exceptions the `use_backend` rules that come before the routes
 */
export function routeLines(spec: RouterSpec, exceptions: readonly string[] = []): string[] {
  const file = routeMap(spec)?.file;
  if (file !== undefined && !isByPathAlone(spec))
    return [
      `  http-request set-var(${PATH}) path`,
      ...lookupLines(spec, file),
      ...exceptions,
      `  use_backend %[${field(1)}]`,
      `  default_backend ${NO_ROUTE_BACKEND}`,
    ];
  const fallback = spec.routes.find(({ path }) => path === '/')?.service;
  return [
    ...exceptions,
    ...(file === undefined ? [] : [`  use_backend %[path,concat(/),map_beg(${file})]`]),
    `  default_backend ${fallback === undefined ? NO_ROUTE_BACKEND : token(fallback, 'service')}`,
  ];
}

/** Looks the path up in each scope that the file uses, in the order of precedence, until one has it. */
function lookupLines({ routes, redirects = [] }: RouterSpec, file: string): string[] {
  const hosts = [...routes, ...redirects].map(({ host }) => host);
  const wildcards = hosts.flatMap((host) => (host === undefined ? [] : isWildcard(host)));
  const lookup = (scope: string, word: string, conditions: readonly string[]): string =>
    `  http-request set-var(${ROUTE}) '${scope},concat(${word},${PATH},/),map_beg(${file})'` +
    (conditions.length === 0 ? '' : ` if ${conditions.join(' ')}`);
  const scopes = [
    { isUsed: wildcards.includes(false), scope: HOST, word: SCOPES.host },
    { isUsed: wildcards.includes(true), scope: `${HOST},regsub("^[^.]+",*)`, word: SCOPES.host },
    { isUsed: hosts.includes(undefined), scope: `str(${SCOPES.any})`, word: '' },
  ].filter(({ isUsed }) => isUsed);
  return [
    ...scopes.map(({ scope, word }, index) => lookup(scope, word, index === 0 ? [] : [`!${IS_ROUTED}`])),
    ...(hasHostRoutes({ routes }) ? [lookup(`str(${SCOPES.own})`, '', [`!${IS_ROUTED}`, IS_OWN_HOST])] : []),
  ];
}

/** Returns the backends that respond by themselves, so that other requests do not evaluate their rules. */
export function responseSections(spec: RouterSpec): string[] {
  const notFound = '  http-request return status 404 content-type text/plain';
  const ambiguous = `This path has different routes for %[${field(2)}]. Name the host in X-Forwarded-Host.\n`;
  const hasHosts = hasHostRoutes(spec);
  return [
    `backend ${NO_ROUTE_BACKEND}`,
    ...(hasHosts ? [`${notFound} lf-string ${quoted(ambiguous)} if ${IS_ROUTED}`] : []),
    `${notFound} string ${quoted(`No service has this ${hasHosts ? 'host and path' : 'path'}.\n`)}`,
    '',
    ...redirectSection(spec),
  ];
}

/** The rest of the path loses its leading slashes, because `//host` and `/\host` would lead to another site. */
function redirectSection({ redirects = [] }: RouterSpec): string[] {
  if (redirects.length === 0) return [];
  const rest = 'var(txn.rest)';
  return [
    `backend ${REDIRECT_BACKEND}`,
    '  http-request set-var(txn.rest) pathq',
    `  http-request set-var(txn.rest) '${withoutPrefix('txn.rest')}' if { ${rest} -m found }`,
    `  acl has_no_more_path ${rest} -m reg '^([?]|$)'`,
    ...[...new Set(redirects.map(({ status }) => status))].flatMap((status) => {
      const redirect = `  http-request redirect code ${status} location`;
      const applies = `if { ${field(3)} -m str ${status} }`;
      return [
        `${redirect} %[${field(4)}]%[${rest}] ${applies} has_no_more_path`,
        `${redirect} '%[${field(5)}]%[${rest},regsub("^${SLASHES}","")]' ${applies}`,
      ];
    }),
    '',
  ];
}

/**
 * Returns a backend's last request rules, which rewrite the request for its instance. A request that goes to the next
 * worker stays as it is, because that worker routes it again.
 */
export function rewriteLines(service: string, spec: RouterSpec): string[] {
  const strips = `if { var(${ROUTE}) -m sub / }`;
  const host = `var(${NAMED_HOST_VARIABLE})`;
  return [
    ...(spec.routes.some((route) => route.service === service && route.stripPrefix === true)
      ? [
          `  http-request unset-var(${ROUTE}) if ${HAS_SUCCESSOR}`,
          `  http-request set-header X-Forwarded-Prefix %[${field(2)}] ${strips}`,
          `  http-request set-path '/%[${withoutPrefix(PATH, '/?')}]' ${strips}`,
        ]
      : []),
    ...(configuredHosts(spec).length === 0
      ? []
      : [
          `  http-request set-header X-Forwarded-Host %[${host}] if { ${host} -m found } ${HAS_SUCCESSOR}`,
          `  http-request unset-var(${NAMED_HOST_VARIABLE}) if ${HAS_SUCCESSOR}`,
          `  http-request set-header Host %[${host}] if { ${host} -m found }`,
        ]),
  ];
}

function hasHostRoutes({ routes }: Pick<RouterSpec, 'routes'>): boolean {
  return routes.some(({ host }) => host !== undefined);
}

/** Returns the expression for a field of the map's value, counted from 1. */
function field(index: number): string {
  return `var(${ROUTE}),field(${index},|)`;
}

/**
 * Returns the expression for a variable's text without the route's path at its start. HAProxy 2.6 cannot cut at a
 * variable position, so this joins the two, and removes the path together with its repetition.
 * @param more a regular expression for what else to remove after it
 */
function withoutPrefix(variable: string, more = ''): string {
  return String.raw`${field(2)},concat(|,${variable}),regsub("^([^|]*)[|]\1${more}","")`;
}
