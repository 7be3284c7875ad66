/**
 * The contract phase is the last step of a release. It removes the parts of the schema that only the previous version
 * needed. Nothing waits for it, and the application is ready without it.
 */
import type { ContractStep } from '../../platform/step.ts';
import { activeContract, contractBlocker } from '../contract.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';

export function planContract(input: PhaseInput): PhasePlan<ContractStep> {
  return { steps: input.writeHold === undefined ? contractStep(input) : [], waiting: [] };
}

function contractStep(input: PhaseInput): ContractStep[] {
  const contract = activeContract(input);
  if (contract === undefined || contractBlocker(input) !== undefined) return [];
  const { set, state, files, retryAt = 0 } = contract;
  switch (state) {
    case 'none':
    case 'running':
    case 'held':
    case 'applied':
      return [];
    case 'retry':
      return input.observed.now >= retryAt ? [{ kind: 'contract', set, files }] : [];
    case 'unknown':
    case 'pending':
      return [{ kind: 'contract', set, files }];
  }
}
