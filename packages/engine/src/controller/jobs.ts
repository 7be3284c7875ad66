/** Decides when scheduled jobs are held, on both platforms, and computes their status. Pure. */
import { defined, OperationError, UserError } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import type { ScheduledJob } from '@holdfast/spec';
import { jobId, nextTick } from '@holdfast/spec/jobs';
import type { JobObservation, JobStatus } from '../platform/job-status.ts';
import type { Status } from '../platform/status.ts';
import type { PhaseInput } from './phase.ts';
import { awaitedService } from './phases/dependencies.ts';
import { awaitsVerdict, IN_MAINTENANCE, servingOf } from '../release/serving.ts';

type JobFacts = Pick<PhaseInput, 'desired' | 'observed'>;

/** Returns why no run of a job may start now. A run in progress continues. */
export function holdOf(job: ScheduledJob, facts: JobFacts): string | undefined {
  const { desired, observed } = facts;
  const { idle, maintenance, closed } = servingOf(desired);
  if (idle !== undefined) return idle.reason;
  if (maintenance !== undefined) return IN_MAINTENANCE;
  if (closed?.includes(job.service) === true) return `${job.service} is being replaced without overlap`;
  if (hasPendingMigrations(facts)) return 'migrations are pending';
  if (desired.active === undefined) return 'no version is active yet';
  if (!['ready', 'none'].includes(observed.database.state)) return 'the database is not ready';
  const service = desired.active.app.services.find(({ name }) => name === job.service);
  const awaited = service && awaitedService(service, facts);
  return awaited === undefined ? lackOfCode(job, facts) : `${awaited} is not ready`;
}

/** Where code cannot be taken back, a job runs the last known good version until the new one has passed. */
export function jobVersion({ desired, observed }: JobFacts): 'active' | 'accepted' {
  return observed.lacksCode !== undefined && awaitsVerdict(servingOf(desired)) ? 'accepted' : 'active';
}

function lackOfCode({ name, service }: ScheduledJob, facts: JobFacts): string | undefined {
  const version = jobVersion(facts);
  const isKnown = facts.desired[version]?.app.jobs?.some((job) => job.name === name) === true;
  const reason = isKnown ? facts.observed.lacksCode?.[version][service] : 'the job is new';
  return reason && `it waits for a release to succeed, because ${reason}`;
}

/** A restore holds the migrations, and so the jobs. Applied migrations count until the version that they belong to is active. */
function hasPendingMigrations({
  desired: { latest, active, refused },
  observed: { migrations },
}: JobFacts): boolean {
  const set = latest.migrationSet;
  if (set === undefined) return false;
  const isApplied = migrations.state === 'applied' && migrations.set === set;
  return !isApplied || (refused === undefined && active?.migrationSet !== set);
}

export function observedJob(name: string, { observed }: JobFacts): JobObservation {
  return observed.jobs?.find((job) => job.name === name) ?? { name };
}

/** Returns the ids of the jobs whose run was started with another revision than the active one. */
export function olderRuns({ desired: { active }, observed }: JobFacts): string[] {
  return (observed.jobs ?? []).flatMap(({ name, running }) => {
    const service = active?.app.jobs?.find((job) => job.name === name)?.service ?? '';
    return running === undefined || running.template === active?.templates[service] ? [] : [jobId(name)];
  });
}

export function jobStatuses(facts: JobFacts): JobStatus[] | undefined {
  const { latest, active = latest } = facts.desired;
  return active.app.jobs?.map((job) => {
    const { name, schedule, timeZone } = job;
    const { handledUntil, running, last, requested } = observedJob(name, facts);
    const held = holdOf(job, facts);
    const idle = held === undefined ? (requested === undefined ? 'scheduled' : 'starting') : 'held';
    return {
      name,
      schedule,
      timeZone,
      state: running === undefined ? idle : running.isPending === true ? 'starting' : 'running',
      ...defined({
        held,
        next: handledUntil === undefined ? undefined : nextTick(job, handledUntil),
        running: running && {
          id: running.id,
          manual: running.manual,
          startedAt: running.startedAt,
          ...defined({ problem: running.problem }),
        },
        last,
      }),
    };
  });
}

/** @throws UserError for an unknown job, and OperationError if it cannot run now */
export function requireRunnable(name: string, status: Pick<Status, 'jobs'> | undefined): void {
  if (status === undefined)
    throw new OperationError('the application is still starting; try again in a moment');
  const { jobs = [] } = status;
  const job = jobs.find((candidate) => candidate.name === name);
  const known = jobs.length === 0 ? 'has no jobs' : `has ${jobs.map((one) => one.name).join(', ')}`;
  if (job === undefined)
    throw new UserError(`there is no job ${JSON.stringify(name)}; the active version ${known}`);
  if (job.held !== undefined)
    throw new OperationError(`${name} is held, because ${job.held}; see: holdfast status`);
  if (job.state === 'scheduled') return;
  const since = job.running === undefined ? '' : ` since ${timeText(job.running.startedAt)}`;
  throw new OperationError(`${name} is already running${since}; see: holdfast logs ${jobId(name)} --follow`);
}
