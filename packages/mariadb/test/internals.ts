/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export type { ReportedStatement } from '../src/activity/query-figures.ts';
export { POLICY_KEY } from '../src/settings/default-settings.ts';
export { needsRestart } from '../src/settings/restart-settings.ts';
export { setVariables } from '../src/settings/set-variables.ts';
