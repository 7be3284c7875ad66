import type { PhaseInput, PhasePlan } from '../phase.ts';
import { servingOf } from '../../release/serving.ts';

/**
 * The ledger phase on a cluster only waits. Kubernetes starts the pods, and the application is ready once one of them
 * is the sequencer.
 */
export function planClusterLedger({ desired, observed }: PhaseInput): PhasePlan<never> {
  const { state = 'ready', problem = 'starting' } = observed.ledger ?? {};
  const isWaited =
    desired.active?.app.ledger !== undefined && servingOf(desired).idle === undefined && state !== 'ready';
  return { steps: [], waiting: isWaited ? [{ part: 'ledger', reason: problem }] : [] };
}
