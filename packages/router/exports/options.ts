/** What a router can be asked to do. The parser imports it, so it stays free of heavy code. */
export { ASSETS_LINGER_MS } from '../src/options.ts';
export type { Acme, RateLimit, Redirect, RequestMatch, Route, TableKind } from '../src/options.ts';
export { byPrecedence, coversHost, hostsOf, isWildcard, matches, parseMatch } from '../src/request-match.ts';
