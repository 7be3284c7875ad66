/**
 * The release phase, on a cluster only. Once everything is ready, the active version is accepted as the last known good
 * one. If an instance does not become ready in time, or a canary is aborted, the last known good version is activated
 * again.
 */
import type { ReleaseStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { keepsOldVersion } from '../../scaling/canary/canary.ts';

export function planRelease({ desired, observed }: PhaseInput): PhasePlan<ReleaseStep> {
  const { active, accepted } = desired;
  if (active === undefined || !isOnTrial(desired)) return { steps: [], waiting: [] };
  const rollouts = active.app.services.map(({ name }) => ({ name, ...observed.rollouts?.[name] }));
  const stuck = rollouts.filter(({ state, name }) => state === 'stuck' && isUpToDate(name, observed));
  const canaries = Object.entries(desired.canaries ?? {}).filter(([, canary]) => keepsOldVersion(canary));
  const reasons = [
    ...stuck.map(({ name, problem }) => `${name}: ${problem ?? 'it did not become ready in time'}`),
    ...canaries.flatMap(([name, { phase, reason }]) => (phase === 'aborted' ? `${name}: ${reason}` : [])),
  ];
  if (reasons.length > 0 && accepted !== undefined)
    return { steps: [{ kind: 'roll-back', reason: reasons.join('; ') }], waiting: [] };
  const isComplete = rollouts.every(({ state, name }) => state === 'complete' && isUpToDate(name, observed));
  return isComplete && canaries.length === 0 && observed.router.state === 'ready'
    ? { steps: [{ kind: 'accept' }], waiting: [] }
    : { steps: [], waiting: [] };
}

/** A replica site runs no pods, so it proves nothing about a version. */
function isOnTrial({ active, accepted, refused, replicaSite }: PhaseInput['desired']): boolean {
  return refused === undefined && replicaSite === undefined && active !== accepted;
}

/** A rollout's state describes the objects as they are, and the release's own changes may not have been applied yet. */
function isUpToDate(service: string, { objects = [] }: PhaseInput['observed']): boolean {
  // An orphan is deleted only after the release is accepted.
  return objects.every(
    ({ part, state }) => part !== service || state === 'as-wanted' || state === 'orphaned',
  );
}
