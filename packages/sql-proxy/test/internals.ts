/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export type { News, Report } from '../src/routing/news.ts';
export { isOneOfSeveral, type Route, type Verdict } from '../src/routing/route-table.ts';
