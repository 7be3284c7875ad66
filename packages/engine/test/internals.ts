/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { trafficBetween } from '../src/controller/canary/counted-traffic.ts';
export type { ReconcilePlatform } from '../src/controller/reconcile.ts';
export { ENVIRONMENT_KEYS, NO_RESTART_KEYS } from '../src/platform/revision-hash.ts';
export { drillCanary } from '../src/scaling/canary/drill-canary.ts';
