import type { DatabaseTrial } from '../../platform/observation.ts';
import type { ObjectStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan, Waiting } from '../phase.ts';
import { lacksSecrets, planObjects } from './objects.ts';

/**
 * The objects of the database are there, and it answers. One that runs is not ended before it is known that the next one can
 * start. An external one is only watched.
 */
export function planClusterDatabase(input: PhaseInput): PhasePlan<ObjectStep> {
  const { state, problem, trial, held, changing } = input.observed.database;
  const isTried = trial === undefined || trial.state === 'passed';
  // What says which server has the latest data goes before the servers change, if it has to.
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
  if (state === 'none' || state === 'ready') return all;
  return { ...all, waiting: [...all.waiting, { part: 'database', reason: problem ?? 'starts' }] };
}

function hasOldLease({ observed }: PhaseInput): boolean {
  return (observed.objects ?? []).some(
    ({ kind, phase, state }) => kind === 'ConfigMap' && phase === 'database' && state === 'orphaned',
  );
}

function planTrial({ name, state, problem = 'it is being tried' }: DatabaseTrial): PhasePlan<ObjectStep> {
  const reason = 'to know that the changed database can start';
  const step = { kind: 'apply-object', object: 'Job', name, part: 'database', reason } as const;
  const wait: Waiting = {
    part: 'database',
    reason: `it runs on as it was, until it is sure that it can start as it is wanted: ${problem}`,
  };
  return { steps: state === 'missing' ? [step] : [], waiting: [wait] };
}
