import type { DatabasePreflight } from '../../platform/observation.ts';
import type { ObjectStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan, Waiting } from '../phase.ts';
import { lacksSecrets, planObjects } from './objects.ts';

/**
 * The database phase on a cluster applies the database's objects and waits until it responds. A running server is not
 * restarted until a trial Job has shown that its new configuration can start. An external database is only watched.
 */
export function planClusterDatabase(input: PhaseInput): PhasePlan<ObjectStep> {
  const { state, problem, trial, held, changing } = input.observed.database;
  const isTried = trial === undefined || trial.state === 'passed';
  // An obsolete lease still names the server with the newest data, so it must be deleted before the servers change.
  const isFree = held === undefined && !hasOldLease(input);
  const { steps, waiting } = planObjects(
    'database',
    input,
    ({ kind }) =>
      (kind === 'StatefulSet' && !(isTried && isFree)) || (kind === 'Deployment' && lacksSecrets(input)),
  );
  const servers = [held, changing].flatMap((reason) =>
    reason === undefined ? [] : [{ part: 'database', reason }],
  );
  const tried = isTried ? { steps: [], waiting: [] } : planTrial(trial);
  const all = { steps: [...steps, ...tried.steps], waiting: [...waiting, ...tried.waiting, ...servers] };
  if (state === 'none' || state === 'ready' || (held !== undefined && problem === held)) return all;
  return { ...all, waiting: [...all.waiting, { part: 'database', reason: problem ?? 'starting' }] };
}

function hasOldLease({ observed }: PhaseInput): boolean {
  return (observed.objects ?? []).some(
    ({ kind, phase, state }) => kind === 'ConfigMap' && phase === 'database' && state === 'orphaned',
  );
}

function planTrial({ name, state, problem = 'it is being tried' }: DatabasePreflight): PhasePlan<ObjectStep> {
  const reason = 'to know that the changed database can start';
  const step = { kind: 'apply-object', object: 'Job', name, part: 'database', reason } as const;
  const wait: Waiting = {
    part: 'database',
    reason:
      state === 'refused'
        ? problem
        : `it keeps running unchanged until a trial shows that the new configuration can start: ${problem}`,
  };
  return { steps: state === 'missing' ? [step] : [], waiting: [wait] };
}
