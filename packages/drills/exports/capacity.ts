/** Finds how many users an application serves. */
export type { StageProgress } from '../src/capacity/measure-capacity.ts';
export { jsonReport } from '../src/capacity/report/json-report.ts';
export { grouped, inPercent } from '../src/capacity/report/sentence.ts';
export { textReport } from '../src/capacity/report/text-report.ts';
export { runCapacity } from '../src/capacity/run-capacity.ts';
export type { LoadTestOptions } from '../src/load/preconditions.ts';
export { MOST_USERS, type Scenario } from '../src/load/scenario/scenario.ts';
