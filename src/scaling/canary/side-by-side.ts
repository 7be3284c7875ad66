/** Plans the instances of a service on a machine while a canary keeps both of its versions. Pure. */
import type { DesiredRollout, InstanceStep, RolloutInstance } from '../rollout.ts';
import { versionOf, type Canary, belongsToRevision } from './canary.ts';

/** Each version has the full number of instances, so that either can take all users at once. */
export function planSideBySide(
  canary: Canary | undefined,
  desired: DesiredRollout,
  instances: readonly RolloutInstance[],
  plan: (desired: DesiredRollout, instances: readonly RolloutInstance[]) => InstanceStep[],
): InstanceStep[] {
  if (canary === undefined) return plan(desired, instances);
  const {
    stable = [],
    canary: fresh = [],
    discarded = [],
  } = Object.groupBy(instances, (one) => versionOf(canary, one));
  const reserved = instances.map(({ ordinal }) => ordinal);
  const old = plan(
    { ...desired, template: canary.from, reserved },
    stable.map((one) => ({ ...one, template: canary.from })),
  );
  const started = old.flatMap((step) => (step.kind === 'start-instance' ? step.ordinal : []));
  const runs =
    (canary.phase === 'starting' || canary.phase === 'serving') &&
    belongsToRevision(canary, desired.template);
  const starting = (revision: string, steps: readonly InstanceStep[]): InstanceStep[] =>
    steps.map((step) =>
      step.kind === 'start-instance' && revision !== desired.template ? { ...step, revision } : step,
    );
  return [
    ...starting(canary.from, old),
    ...starting(
      canary.revision,
      plan(
        {
          ...desired,
          template: canary.revision,
          count: runs ? desired.count : 0,
          reserved: [...reserved, ...started],
        },
        fresh,
      ),
    ),
    ...plan({ ...desired, count: 0 }, discarded),
  ];
}
