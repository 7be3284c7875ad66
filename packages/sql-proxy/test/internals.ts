/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { isOneOfSeveral, type Route, type Verdict } from '../src/routing/route-table.ts';
export type { Report, RoutingUpdate } from '../src/routing/routing-update.ts';
