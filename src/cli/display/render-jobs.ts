/** Formats the scheduled jobs of a status. Pure. */
import { jobId } from '../../app/jobs/job-id.ts';
import { duration } from '../../base/format.ts';
import type { JobResult, JobStatus } from '../../platform/job-status.ts';
import { describeResult } from '../../platform/job-results.ts';

type Paint = (format: 'bold' | 'dim' | 'green' | 'yellow' | 'red', text: string) => string;

/** @param now in ms since the epoch */
export function renderJobs(jobs: readonly JobStatus[], now: number, paint: Paint): string[] {
  if (jobs.length === 0) return [];
  const width = Math.max(12, ...jobs.map(({ name }) => name.length + 2));
  const lines = jobs.flatMap((job) => {
    const { name, state, schedule, timeZone, running, last } = job;
    const facts = paint('dim', [`${schedule} (${timeZone})`, ...outlook(job, now)].join(', '));
    return [
      `  ${name.padEnd(width)}${paint(state === 'held' ? 'yellow' : 'green', state)}  ${facts}`,
      ...(running?.problem === undefined ? [] : [`      ${paint('yellow', running.problem)}`]),
      ...(last === undefined ? [] : [`      ${renderResult(name, last, now, paint)}`]),
    ];
  });
  return ['', paint('bold', 'jobs'), ...lines];
}

function outlook({ running, held, next }: JobStatus, now: number): string[] {
  if (running !== undefined) return [`for ${duration(Math.max(0, now - running.startedAt))}`];
  if (held !== undefined) return [`because ${held}`];
  if (next === undefined) return [];
  return [next > now ? `next in ${duration(next - now)}` : 'due now'];
}

function renderResult(name: string, last: JobResult, now: number, paint: Paint): string {
  const when = `${duration(Math.max(0, now - last.endedAt))} ago, after ${duration(last.endedAt - last.startedAt)}`;
  const text = `the last run ${describeResult(last)} ${when}`;
  return last.succeeded ? paint('dim', text) : paint('red', `${text}; see: holdfast logs ${jobId(name)}`);
}
