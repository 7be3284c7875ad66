/** The status and the observation of a scheduled job. */
import * as z from 'zod';

const time = (description: string): z.ZodInt => z.int().describe(`${description}, in ms since the epoch.`);

const runShape = {
  id: z.string().describe("The run's id, which is the name of its Job on a cluster."),
  manual: z.boolean().describe('Whether `holdfast job run` started it.'),
  startedAt: time('When it started'),
};

const running = z
  .object({ ...runShape, problem: z.string().describe('Why it makes no progress.').exactOptional() })
  .describe('The run in progress.')
  .readonly();

export const jobResultSchema = z
  .object({
    ...runShape,
    endedAt: time('When it ended'),
    succeeded: z.boolean().describe('Whether the command exited with 0 in time.'),
    outcome: z.string().describe('How it ended, such as exit code 1.'),
  })
  .describe('The last run that has ended.')
  .readonly();

export const jobStatusSchema = z
  .object({
    name: z.string().describe('The name of the job.'),
    schedule: z.string().describe('Its cron schedule.'),
    timeZone: z.string().describe('The time zone of the schedule.'),
    state: z
      .enum(['scheduled', 'starting', 'running', 'held'])
      .describe('scheduled, starting, running or held.'),
    held: z.string().describe('Why no run may start.').exactOptional(),
    next: time('The next tick, which is in the past if a run is overdue').exactOptional(),
    running: running.exactOptional(),
    last: jobResultSchema.exactOptional(),
  })
  .describe('One scheduled job.')
  .readonly();

export type JobStatus = z.infer<typeof jobStatusSchema>;
export type JobResult = z.infer<typeof jobResultSchema>;

export interface JobRun extends z.infer<typeof running> {
  /** The revision hash of the service that it was started with. */
  readonly template: string;
  /** Kubernetes only: its command has not started yet. */
  readonly isPending?: boolean;
}

export interface JobObservation {
  readonly name: string;
  /** Every tick up to this time has had its run. It is absent until the job is scheduled. */
  readonly handledUntil?: number;
  readonly running?: JobRun;
  readonly last?: JobResult;
  /** Kubernetes only: whether the CronJob is suspended. */
  readonly isSuspended?: boolean;
  /** Kubernetes only: the oldest manual run that waits for the controller to start it. */
  readonly requested?: { readonly id: string; readonly at: number };
}
