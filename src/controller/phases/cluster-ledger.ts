import type { PhaseInput, PhasePlan } from '../phase.ts';

/**
 * The ledger phase on a cluster only waits. Kubernetes starts the pods, and the application is ready once one of them
 * is the sequencer.
 */
export function planClusterLedger({ desired, observed }: PhaseInput): PhasePlan<never> {
  const { state = 'ready', problem = 'starting' } = observed.ledger ?? {};
  const isWaited =
    desired.active?.app.ledger !== undefined && desired.replicaSite === undefined && state !== 'ready';
  return { steps: [], waiting: isWaited ? [{ part: 'ledger', reason: problem }] : [] };
}
