/** HAProxy's conditions for a request's host and path, which routes, redirects and rate limits share. */
import { quoted, token } from '@holdfast/base/haproxy';
import { namePattern } from '@holdfast/sessions/protocol';
import type { RequestMatch } from '../../options.ts';
import { hostsOf, isWildcard } from '../../request-match.ts';
import type { RouterSpec } from './router-spec.ts';

/** The expression for the request's host, as `hostLines` finds it. */
export const HOST = 'var(txn.host)';

/** The condition that a request names no site, but the router itself, as a call through ROUTER_URL does. */
export const IS_OWN_HOST = 'own_host';

/** The variable with the X-Forwarded-Host of such a request, if it has one. */
export const NAMED_HOST_VARIABLE = 'txn.named_host';

/** Matches slashes and backslashes. A converter's argument and the regular expression each need the backslash escaped. */
export const SLASHES = String.raw`[/\\\\]+`;

/** Returns the hosts that the configuration tells apart. */
export function configuredHosts({ routes, redirects = [], rateLimits = [] }: RouterSpec): string[] {
  return hostsOf([...routes, ...redirects, ...rateLimits]);
}

/**
 * Finds the request's host, without case, port and final dot. A request for the router itself may name a site in
 * X-Forwarded-Host, because `fetch` cannot set Host.
 */
export function hostLines(spec: RouterSpec): string[] {
  const hosts = configuredHosts(spec);
  if (hosts.length === 0) return [];
  const names = ['localhost', ...(spec.ownNames ?? [])].filter((name) => !hosts.includes(name));
  const bare = 'lower,regsub(:[0-9]*$,),regsub([.]$,)';
  return [
    `  acl ${IS_OWN_HOST} ${HOST} -m reg '^([0-9.]+|\\[.*\\])$'`,
    `  acl ${IS_OWN_HOST} ${HOST} -m str ${names.map((name) => token(name, 'host')).join(' ')}`,
    `  http-request set-var(txn.host) 'req.fhdr(host),${bare}'`,
    `  http-request set-var(${NAMED_HOST_VARIABLE}) req.hdr(x-forwarded-host) if ${IS_OWN_HOST}`,
    `  http-request set-var(txn.host) 'var(${NAMED_HOST_VARIABLE}),${bare}'`,
  ];
}

/** Returns the condition that the request is for this host. */
export function isHost(host: string): string {
  return isWildcard(host)
    ? `{ ${HOST} -m reg '^[^.]+${namePattern(token(host.slice(1), 'host'))}$' }`
    : `{ ${HOST} -m str ${token(host, 'host')} }`;
}

/**
 * Defines the ACL `name`, which matches a path and everything below it, by whole segments.
 * @param sample the expression for the request's path
 */
export function pathLines(name: string, { path }: RequestMatch, sample: string): string[] {
  const whole = path.replace(/\/+$/, '');
  if (whole === '') return [`  acl ${name} always_true`];
  return [
    `  acl ${name} ${sample} -m str ${quoted(whole)}`,
    `  acl ${name} ${sample} -m beg ${quoted(`${whole}/`)}`,
  ];
}
