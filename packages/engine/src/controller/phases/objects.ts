/** Plans the Kubernetes objects of a phase: missing and outdated ones are applied, and orphaned ones are deleted. */
import type { ObjectObservation } from '../../platform/observation.ts';
import type { ObjectStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';

/** @param hold selects objects that must not be changed yet */
export function planObjects(
  phase: ObjectObservation['phase'],
  { observed }: PhaseInput,
  hold: (object: ObjectObservation) => boolean = () => false,
): PhasePlan<ObjectStep> {
  const own = (observed.objects ?? []).filter((object) => object.phase === phase);
  const steps = own.flatMap((object) => (hold(object) ? [] : objectStep(object)));
  const parts = new Set(steps.map((step) => ('part' in step ? step.part : phase)));
  return { steps, waiting: [...parts].map((part) => ({ part, reason: 'its objects are being applied' })) };
}

function objectStep({ kind, name, part, state, difference }: ObjectObservation): ObjectStep[] {
  switch (state) {
    case 'as-wanted':
      return [];
    case 'orphaned':
      return [{ kind: 'delete-object', object: kind, name, part }];
    case 'missing':
      return [{ kind: 'apply-object', object: kind, name, part, reason: 'it is missing' }];
    case 'different':
      return [{ kind: 'apply-object', object: kind, name, part, reason: reasonOf(difference) }];
  }
}

/** A different hash annotation says only that the object's inputs have changed. */
function reasonOf(difference: string | undefined): string {
  if (difference === undefined || difference.startsWith('metadata.annotations.')) return 'it is outdated';
  return difference.includes(' ') ? difference : `${difference} differs`;
}

/**
 * Pods depend on the content of the Secrets. Pods that were created before the Secrets are final would be replaced at
 * once.
 */
export function lacksSecrets({ observed }: PhaseInput): boolean {
  return (observed.objects ?? []).some(
    ({ kind, state }) => kind === 'Secret' && (state === 'missing' || state === 'different'),
  );
}

/** A rollout's state describes the objects as they are, and the release's own changes may not have been applied yet. */
export function isUpToDate(name: string, { objects = [] }: PhaseInput['observed']): boolean {
  // An orphan is deleted only after the release is accepted.
  return objects.every(({ part, state }) => part !== name || state === 'as-wanted' || state === 'orphaned');
}
