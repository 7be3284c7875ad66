/**
 * The jobs phase on a machine starts the runs that are due, and stops those that take too long. It follows the rules of
 * a CronJob with `concurrencyPolicy: Forbid`: ticks that pass while no run can start are made up by one run.
 */
import type { ScheduledJob } from '@holdfast/spec';
import { nextTick } from '@holdfast/spec/jobs';
import { TIMED_OUT } from '../../platform/job-results.ts';
import type { MachineJobStep } from '../../platform/step.ts';
import { holdOf, observedJob } from '../jobs.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';

/** A clock that goes back by more than this many ms was wrong, and waiting for it to catch up could take years. */
const LONGEST_CLOCK_JUMP = 86_400_000;

export function planJobs(input: PhaseInput): PhasePlan<MachineJobStep> {
  const { desired, observed } = input;
  if (desired.active === undefined) return { steps: [], waiting: [] };
  const { jobs = [] } = desired.active.app;
  const removed = (observed.jobs ?? []).filter(({ name }) => !jobs.some((job) => job.name === name));
  const steps = [
    ...removed.map(({ name }): MachineJobStep => ({ kind: 'remove-job', job: name })),
    ...jobs.flatMap((job) => stepOf(job, input) ?? []),
  ];
  return { steps, waiting: [] };
}

function stepOf(job: ScheduledJob, input: PhaseInput): MachineJobStep | undefined {
  const { name, timeout = Infinity } = job;
  const { handledUntil, running } = observedJob(name, input);
  const { now } = input.observed;
  if (running !== undefined)
    return now - running.startedAt > timeout ? { kind: 'stop-job', job: name, reason: TIMED_OUT } : undefined;
  if (handledUntil === undefined || handledUntil - now > LONGEST_CLOCK_JUMP)
    return { kind: 'schedule-job', job: name, from: now };
  const isDue = nextTick(job, handledUntil) <= now && holdOf(job, input) === undefined;
  return isDue ? { kind: 'start-job', job: name, until: now } : undefined;
}
