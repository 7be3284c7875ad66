/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { includesPosition } from '../src/reads/positions.ts';
export { ReadBarrier, type BarrierServers } from '../src/reads/read-barrier.ts';
export { WayBack } from '../src/reads/way-back.ts';
export { isOneOfSeveral, needsBarrier, type Route, type Verdict } from '../src/routing/route-table.ts';
export type { Report, RoutingUpdate } from '../src/routing/routing-update.ts';
export { ReadLoad } from '../src/spreading/read-load.ts';
