/** Plans the instances of a service on a machine while it keeps two versions. Pure. */
import type { DesiredRollout, InstanceStep, RolloutInstance } from '../scaling/rollout.ts';
import { sideOf, type SideBySide } from './serving.ts';

/** Each version has the full number of instances, so that either can take all users at once. */
export function planSideBySide(
  both: SideBySide,
  desired: DesiredRollout,
  instances: readonly RolloutInstance[],
  plan: (desired: DesiredRollout, instances: readonly RolloutInstance[]) => InstanceStep[],
): InstanceStep[] {
  const { old = [], new: fresh = [], discarded = [] } = Object.groupBy(instances, (one) => sideOf(both, one));
  const reserved = instances.map(({ ordinal }) => ordinal);
  const ofOld = plan(
    { ...desired, template: both.from, reserved },
    old.map((one) => ({ ...one, template: both.from })),
  );
  const started = ofOld.flatMap((step) => (step.kind === 'start-instance' ? step.ordinal : []));
  const runs = both.runsNew && (both.isCopy ? both.from : both.revision) === desired.template;
  const ofNew = plan(
    {
      ...desired,
      template: both.revision,
      count: runs ? desired.count : 0,
      reserved: [...reserved, ...started],
    },
    fresh,
  );
  return [
    ...fromLastGood(both.from, ofOld),
    ...(both.isCopy ? fromLastGood(both.revision, ofNew) : ofNew),
    ...plan({ ...desired, count: 0 }, discarded),
  ];
}

/** Makes the steps start their instances from the last known good version, under this revision. */
export function fromLastGood(revision: string, steps: readonly InstanceStep[]): InstanceStep[] {
  return steps.map((step) => (step.kind === 'start-instance' ? { ...step, revision } : step));
}
