/** Summarizes an App's kstatus conditions for a client that waits for it. Pure. */
import { unquoted } from '@holdfast/base/text';
import { ANNOTATIONS } from '../objects/names.ts';
import { unadoptedRelease } from '../state/helm-release.ts';
import type { AppObject, Condition } from './kinds.ts';

export interface Readiness {
  /** `unseen` means that the controller has not observed the latest change yet. */
  readonly state: 'ready' | 'waiting' | 'stalled' | 'unseen';
  /** The reason, and what to do if action is needed. */
  readonly message: string;
}

export function readinessOf(object: AppObject): Readiness {
  const seen = Number(object.status?.['observedGeneration'] ?? 0);
  // A request for a release without overlap may come with the same spec, and so the same generation.
  const recreate = object.metadata.annotations?.[ANNOTATIONS.recreate];
  const isNewRequest = recreate !== undefined && recreate !== object.status?.['observedRecreate'];
  if (seen < (object.metadata.generation ?? 1) || isNewRequest || unadoptedRelease(object) !== undefined)
    return { state: 'unseen', message: 'the controller has not observed the latest change yet' };
  const stalled = appCondition(object, 'Stalled');
  const whole = object.status?.['stalledBecause'];
  if (stalled?.status === 'True')
    return { state: 'stalled', message: typeof whole === 'string' ? unquoted(whole) : messageOf(stalled) };
  const ready = appCondition(object, 'Ready');
  return { state: stateOf(ready), message: messageOf(ready) };
}

function stateOf(ready: Condition | undefined): Readiness['state'] {
  if (ready?.status === 'True') return 'ready';
  return ready?.reason === 'Paused' ? 'stalled' : 'waiting';
}

function messageOf(condition: Condition | undefined): string {
  return condition?.message ?? 'no status has been reported yet';
}

export function appCondition({ status }: AppObject, type: string): Condition | undefined {
  const conditions = (status?.['conditions'] ?? []) as readonly Condition[];
  return conditions.find((condition) => condition.type === type);
}
