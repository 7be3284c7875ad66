/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { formatProblem } from '../src/file-error.ts';
export type { InstanceCount } from '../src/model.ts';
export { placementShape } from '../src/schema/placement-schema.ts';
export { MAX_MAP_ENTRIES } from '../src/schema/schema-terms.ts';
export { service } from '../src/schema/service-schema.ts';
export { nameRefusal, refusedSettings } from '../src/validation/refused-settings.ts';
export { parseMergedApp } from '../src/parse.ts';
