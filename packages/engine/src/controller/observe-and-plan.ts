/**
 * The common core of a reconciliation on a machine, on a cluster and in the simulations: observe, plan the phases, and
 * scale by load. It depends only on the desired state and the observation. The caller carries out the steps.
 */
import type { Platform, ResolvedApp, VersionProbes } from '../platform/platform.ts';
import type { ScaleStep, Step } from '../platform/step.ts';
import type { Desired } from './desired.ts';
import type { LoadScaling } from './load-scaling.ts';
import type { PhaseInput } from './phase.ts';
import { isSettled, plan, type NamedPhasePlan, type Phase } from './plan.ts';
import type { CanaryWatch } from './canary/watch.ts';
import type { ReleaseWatch } from './release-report/watch.ts';
import type { ReleaseReport } from '../platform/release-report.ts';

export interface PlanDependencies<P extends ResolvedApp, S extends Step> {
  readonly platform: Pick<Platform<P>, 'observe' | 'tables' | 'versionProbes'>;
  readonly phases: readonly Phase<S>[];
  /** These are kept between reconciliations. */
  readonly scaling: LoadScaling;
  readonly canaries?: CanaryWatch | undefined;
  readonly releases?: ReleaseWatch | undefined;
}

export interface ReconcilePlan<S extends Step> extends PhaseInput {
  readonly phases: readonly NamedPhasePlan<S>[];
  readonly lastRelease: ReleaseReport | undefined;
  /** All steps that are due, in order. */
  readonly steps: readonly (S | ScaleStep)[];
}

export async function observeAndPlan<P extends ResolvedApp, S extends Step>(
  desired: Desired<P>,
  { platform, phases: all, scaling, canaries, releases }: PlanDependencies<P, S>,
): Promise<ReconcilePlan<S>> {
  const observed = await platform.observe(desired.latest, desired.active);
  const seen = { desired, observed, tables: platform.tables() };
  const connect = (): VersionProbes | undefined => desired.active && platform.versionProbes?.(desired.active);
  const input = { ...seen, evidence: await canaries?.observe(seen, connect) };
  const phases = plan(all, input);
  const lastRelease = await releases?.observe(input, isSettled(phases), connect);
  const scaled = Object.entries(scaling.follow(desired, observed)).map(([service, advice]): ScaleStep => ({
    kind: 'scale-service',
    service,
    ...advice,
  }));
  return { ...input, phases, lastRelease, steps: [...phases.flatMap((phase) => phase.steps), ...scaled] };
}
