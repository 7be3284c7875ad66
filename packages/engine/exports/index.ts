/** The reconcile loop: observes, plans and computes the status. */
export { conditionsOf, published } from '../src/controller/conditions.ts';
export { announcedContract, downgradeBlocker } from '../src/controller/contract.ts';
export type { Desired } from '../src/controller/desired.ts';
export { jobVersion, requireRunnable } from '../src/controller/jobs.ts';
export { observeAndPlan } from '../src/controller/observe-and-plan.ts';
export type { PhaseInput, PhasePlan } from '../src/controller/phase.ts';
export { isSettled, MACHINE_PHASES, plan, type NamedPhasePlan } from '../src/controller/plan.ts';
export { reconcile, type ReconcileInput, type ReconcileResult } from '../src/controller/reconcile.ts';
export { withRouterReport } from '../src/controller/router-status.ts';
export { statusOf, withStickySessions } from '../src/controller/status.ts';
