/** The meaning of keys such as `/login` and `blog.example/`, which routes, redirects and rate limits share. Pure. */
import { byCode } from '@holdfast/base/text';
import type { RequestMatch } from './options.ts';

/** Splits a key into its host and its path. */
export function parseMatch(key: string): RequestMatch {
  const slash = key.indexOf('/');
  return slash <= 0 ? { path: key } : { host: key.slice(0, slash), path: key.slice(slash) };
}

export function isWildcard(host: string): boolean {
  return host.startsWith('*');
}

/** Returns whether a host name or wildcard covers `host`. */
export function coversHost(pattern: string, host: string): boolean {
  return pattern === host || pattern === host.replace(/^[^.]+/, '*');
}

/** Returns whether a request for this host and path is selected. Paths match by whole segments. */
export function matches(match: RequestMatch, { host = '', path }: RequestMatch): boolean {
  const isBelow = match.path === '/' || `${path}/`.startsWith(`${match.path}/`);
  return isBelow && (match.host === undefined || coversHost(match.host, host));
}

/** Orders exact hosts before wildcards, and those before matches without a host. */
export function byHost(a: RequestMatch, b: RequestMatch): number {
  const rank = ({ host }: RequestMatch): number => (host === undefined ? 2 : Number(isWildcard(host)));
  return rank(a) - rank(b) || byCode(a.host ?? '', b.host ?? '');
}

/** Orders the longest path first. */
export function byPath(a: RequestMatch, b: RequestMatch): number {
  return b.path.length - a.path.length || byCode(a.path, b.path);
}

/** The order in which routes and redirects are tried. It does not depend on the file's, which Kubernetes loses. */
export function byPrecedence(a: RequestMatch, b: RequestMatch): number {
  return byHost(a, b) || byPath(a, b);
}

/** Returns each host of these matches once, with the wildcards last. */
export function hostsOf(all: readonly RequestMatch[]): string[] {
  return [...new Set(all.toSorted(byHost).flatMap(({ host }) => host ?? []))];
}
