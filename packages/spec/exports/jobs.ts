/** Schedules and the ids of runs. */
export { isJobId, jobId } from '../src/jobs/job-id.ts';
export { kubernetesSchedule } from '../src/jobs/schedule-syntax.ts';
export { nextTick } from '../src/jobs/ticks.ts';
