/**
 * Planning turns the desired state and an observation into the steps that are due, in named phases. Pure. A phase that
 * has to wait says why. Later phases are still planned where they do not depend on it, so one broken component never
 * blocks another.
 *
 * Both platforms share the order of the phases, the activation of versions, and the owner tables. They differ in who
 * starts and stops instances: Holdfast does on a machine, and Kubernetes does on a cluster, where the plan consists of
 * objects.
 */
import { isJobStep, type ClusterStep, type MachineStep, type Step } from '../platform/step.ts';
import type { PhaseInput, PhasePlan } from './phase.ts';
import { planBackup } from './phases/backup.ts';
import { planContract } from './phases/contract.ts';
import { planClusterDatabase } from './phases/cluster-database.ts';
import { planClusterJobs } from './phases/cluster-jobs.ts';
import { planClusterLedger } from './phases/cluster-ledger.ts';
import { planClusterRoutes } from './phases/cluster-routes.ts';
import { planClusterServices } from './phases/cluster-services.ts';
import { planDatabase } from './phases/database.ts';
import { planJobs } from './phases/jobs.ts';
import { planLedger } from './phases/ledger.ts';
import { planMigrations } from './phases/migrations.ts';
import { planRecreation } from './phases/recreation.ts';
import { planRelease } from './phases/release.ts';
import { planRoutes } from './phases/routes.ts';
import { planServices } from './phases/services.ts';
import { planCanaries } from './canary/phase.ts';
import { planSiteRole, writeHoldOf } from './site/role.ts';
import type { ReleaseStep } from '../release/state.ts';

export interface NamedPhasePlan<S extends Step = Step> extends PhasePlan<S> {
  readonly name: string;
}

export interface Phase<S extends Step> {
  readonly name: string;
  readonly plan: (input: PhaseInput) => PhasePlan<S>;
  /** Leaves the phase out of a plan in which it has nothing to do. */
  readonly isOptional?: true;
}

const MIGRATIONS = {
  name: 'migrations',
  plan: (input: PhaseInput) => planSiteRole(input) ?? planMigrations(input),
};

/** The phases on a machine, where Holdfast starts and stops every process. */
export const MACHINE_PHASES: readonly Phase<ReleaseStep | MachineStep>[] = [
  { name: 'database', plan: planDatabase },
  MIGRATIONS,
  { name: 'ledger', plan: planLedger },
  { name: 'canaries', plan: planCanaries, isOptional: true },
  { name: 'recreation', plan: planRecreation, isOptional: true },
  { name: 'services', plan: planServices },
  { name: 'routes', plan: planRoutes },
  { name: 'backup', plan: planBackup },
  { name: 'jobs', plan: planJobs, isOptional: true },
  { name: 'release', plan: planRelease, isOptional: true },
  { name: 'contract', plan: planContract },
];

/** The phases on a cluster, where Kubernetes starts and stops the pods. */
export const CLUSTER_PHASES: readonly Phase<ReleaseStep | ClusterStep>[] = [
  { name: 'database', plan: planClusterDatabase },
  // The CronJobs are suspended before a migration starts.
  { name: 'jobs', plan: planClusterJobs, isOptional: true },
  MIGRATIONS,
  { name: 'ledger', plan: planClusterLedger },
  { name: 'canaries', plan: planCanaries, isOptional: true },
  { name: 'recreation', plan: planRecreation, isOptional: true },
  { name: 'services', plan: planClusterServices },
  { name: 'routes', plan: planClusterRoutes },
  { name: 'release', plan: planRelease },
  { name: 'contract', plan: planContract },
];

/** Plans one reconciliation. A plan without steps and waits means that the desired state is reached. */
export function plan<S extends Step>(phases: readonly Phase<S>[], input: PhaseInput): NamedPhasePlan<S>[] {
  const facts = { ...input, writeHold: writeHoldOf(input) };
  return phases.flatMap(({ name, plan: planPhase, isOptional }) => {
    const planned = planPhase(facts);
    return isOptional && planned.steps.length + planned.waiting.length === 0 ? [] : [{ name, ...planned }];
  });
}

/** Whether there is nothing to do or wait for, apart from a contract and jobs, which readiness does not depend on. */
export function isSettled(phases: readonly PhasePlan[]): boolean {
  return phases.every(
    ({ steps, waiting }) =>
      steps.every((step) => step.kind === 'contract' || isJobStep(step)) && waiting.length === 0,
  );
}
