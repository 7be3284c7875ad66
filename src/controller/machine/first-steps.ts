/** Plans the first steps for a version without applying them, for `up --dry-run`. */
import { announcedContract } from '../contract.ts';
import type { PhaseInput } from '../phase.ts';
import { MACHINE_PHASES, plan, type NamedPhasePlan } from '../plan.ts';

/** @param begun the canaries that the version would have once it is active */
export function firstSteps(
  input: PhaseInput,
  begun: Pick<PhaseInput['desired'], 'canaries'> = {},
): readonly NamedPhasePlan[] {
  const { latest, scale, active } = input.desired;
  const now = plan(MACHINE_PHASES, input);
  // If the desired version could be activated at once, the plan shows what would follow from that.
  const isAdmitted = now.some((phase) => phase.steps.some((step) => step.kind === 'admit'));
  const phases = isAdmitted
    ? plan(MACHINE_PHASES, { ...input, desired: { latest, scale, active: latest, ...begun } })
    : now;
  const announced = announcedContract(latest, active);
  return phases.map((phase) => (phase.name === 'contract' ? { ...phase, waiting: announced } : phase));
}
