/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { describeLimit } from '../src/capacity/limit/limit.ts';
export { nameLimit } from '../src/capacity/limit/name-limit.ts';
export { withLoad } from '../src/capacity/machine/measure.ts';
export { loadPodCalls } from '../src/load/daemon/calls.ts';
export { testedApplication, type TestedApplication } from '../src/load/machine/tested-application.ts';
export { defaultScenario } from '../src/load/scenario/default-scenario.ts';
export { parseScenario } from '../src/load/scenario/parse-scenario.ts';
export { answeredScenario } from '../src/load/working-steps.ts';
