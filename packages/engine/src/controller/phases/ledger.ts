import type { LedgerObservation } from '../../platform/observation.ts';
import type { ProcessStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { servingOf } from '../../release/serving.ts';

/**
 * The ledger phase on a machine runs the ledger, which creates its own tables after the migrations. It stops a ledger
 * that the file no longer has.
 */
export function planLedger({ desired, observed, writeHold }: PhaseInput): PhasePlan<ProcessStep> {
  const { ledger } = observed;
  if (desired.active === undefined) return { steps: [], waiting: [] };
  if (desired.active.app.ledger === undefined || servingOf(desired).idle !== undefined)
    return { steps: ledger === undefined ? [] : [{ kind: 'stop-ledger' }], waiting: [] };
  return observed.database.state === 'ready' && writeHold?.awaited === undefined
    ? keepRunning(ledger)
    : { steps: [], waiting: [{ part: 'ledger', reason: 'waits for the database' }] };
}

function keepRunning(ledger: LedgerObservation | undefined): PhasePlan<ProcessStep> {
  const isDue = ledger === undefined || ledger.state === 'absent' || ledger.isOutdated === true;
  if (!isDue && ledger.state === 'ready') return { steps: [], waiting: [] };
  const waiting = [{ part: 'ledger', reason: ledger?.problem ?? 'starting' }];
  return { steps: isDue ? [{ kind: 'start-ledger' }] : [], waiting };
}
