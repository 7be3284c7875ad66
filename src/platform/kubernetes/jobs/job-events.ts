/** Derives Events about scheduled jobs from two successive statuses. Pure. */
import { jobId } from '../../../app/jobs/job-id.ts';
import type { JobStatus } from '../../job-status.ts';
import { describeResult, newResults } from '../../job-results.ts';
import type { AppEvent } from '../status/events.ts';

/** Returns a Warning for each run that has failed or has got stuck. */
export function jobEvents(before: readonly JobStatus[] = [], now: readonly JobStatus[] = []): AppEvent[] {
  const warning = (reason: string, note: string): AppEvent => ({
    reason,
    action: 'RunJob',
    note,
    type: 'Warning',
  });
  const failed = newResults(before, now).filter(({ last }) => !last.succeeded);
  const stuck = now.filter(
    ({ running }) =>
      running?.problem !== undefined &&
      !before.some((job) => job.running?.id === running.id && job.running.problem !== undefined),
  );
  return [
    ...failed.map(({ name, last }) =>
      warning('JobFailed', `${name} ${describeResult(last)}; see: holdfast logs ${jobId(name)}`),
    ),
    ...stuck.map(({ name, running }) => warning('JobStuck', `${name}: ${running?.problem ?? ''}`)),
  ];
}
