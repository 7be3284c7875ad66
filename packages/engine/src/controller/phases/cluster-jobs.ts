/**
 * The jobs phase on a cluster applies the CronJobs, and suspends them while they are held. Kubernetes starts the scheduled
 * runs, but it would not wait for a manual one. So a manual run is created suspended, and starts only once its CronJob
 * is suspended and has no run.
 */
import type { ScheduledJob } from '@holdfast/spec';
import { jobId } from '@holdfast/spec/jobs';
import type { JobObservation } from '../../platform/job-status.ts';
import type { ClusterJobStep, ObjectStep } from '../../platform/step.ts';
import { holdOf, observedJob, olderRuns } from '../jobs.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { lacksSecrets, planObjects } from './objects.ts';

/** How long Kubernetes may take to notice the suspension, during which it could still start a run, in ms. */
const SUSPENSION_DELAY = 2_000;

type JobsStep = ClusterJobStep | ObjectStep;

export function planClusterJobs(input: PhaseInput): PhasePlan<JobsStep> {
  const jobs = input.desired.active?.app.jobs ?? [];
  const steps = jobs.flatMap((job) => stepOf(job, input) ?? []);
  const objects = planObjects('jobs', input, ({ part, state }) => {
    const job = jobs.find(({ name }) => jobId(name) === part);
    // A CronJob is created unsuspended, and two writes to it in one reconciliation would conflict.
    const isChanged = steps.some((step) => step.kind === 'suspend-job' && step.job === job?.name);
    return (
      job === undefined ||
      isChanged ||
      lacksSecrets(input) ||
      (state === 'missing' && holdOf(job, input) !== undefined)
    );
  });
  return { steps: [...steps, ...objects.steps], waiting: objects.waiting };
}

function stepOf(job: ScheduledJob, input: PhaseInput): JobsStep | undefined {
  const seen = observedJob(job.name, input);
  const { name, isSuspended } = seen;
  if (isSuspended === undefined) return undefined;
  const hold = holdOf(job, input);
  const reason = hold ?? manualRunOf(seen);
  if (reason !== undefined && !isSuspended) return { kind: 'suspend-job', job: name, reason };
  const obsolete = obsoleteRun(seen, hold, input);
  if (obsolete !== undefined)
    return { kind: 'delete-object', object: 'Job', name: obsolete, part: jobId(name) };
  return hold === undefined && isSuspended ? stepWhileSuspended(seen, input) : undefined;
}

function manualRunOf({ requested, running }: JobObservation): string | undefined {
  return requested !== undefined || running?.manual === true ? 'a manual run' : undefined;
}

/**
 * A request that is held would later run an outdated version. A run that cannot start, for example because its image
 * does not exist, would block the corrected version forever.
 */
function obsoleteRun(
  { name, requested, running }: JobObservation,
  hold: string | undefined,
  input: PhaseInput,
): string | undefined {
  if (hold !== undefined && requested !== undefined) return requested.id;
  const isStuck = running?.isPending === true && running.problem !== undefined;
  return isStuck && olderRuns(input).includes(jobId(name)) ? running.id : undefined;
}

function stepWhileSuspended(
  { name, requested, running }: JobObservation,
  { observed }: PhaseInput,
): JobsStep | undefined {
  if (requested !== undefined) {
    const isFree = running === undefined && observed.now - requested.at >= SUSPENSION_DELAY;
    return isFree ? { kind: 'start-requested-job', job: name, id: requested.id } : undefined;
  }
  // An overdue run starts at once, so the CronJob must have the active version first.
  const isCurrent = observed.objects?.some(
    ({ part, state }) => part === jobId(name) && state === 'as-wanted',
  );
  return isCurrent === true && running?.manual !== true ? { kind: 'resume-job', job: name } : undefined;
}
