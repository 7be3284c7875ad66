/** Plans the first steps for a version without applying them, for `up --dry-run`. */
import {
  announcedContract,
  MACHINE_PHASES,
  plan,
  type NamedPhasePlan,
  type PhaseInput,
} from '@holdfast/engine';
import { nextState } from '@holdfast/engine/platform';

export function firstSteps(input: PhaseInput): readonly NamedPhasePlan[] {
  const desired = { ...input.desired, refused: undefined };
  const { latest, active, recreateRequests } = desired;
  const now = plan(MACHINE_PHASES, { ...input, desired });
  // If the desired version could be activated at once, the plan shows what would follow from that.
  const admit = now.flatMap(({ steps }) => steps).find((step) => step.kind === 'admit');
  const state =
    admit &&
    nextState(desired, admit, { ...input.observed, latest, recreateRequests, token: () => 'preview' });
  const observed = { ...input.observed, lacksCode: { active: {}, accepted: {} } };
  const phases = (
    state === undefined
      ? now
      : plan(MACHINE_PHASES, { ...input, observed, desired: { ...desired, ...state } })
  ).filter(({ name }) => name !== 'release');
  const announced = announcedContract(latest, active);
  return phases.map((phase) => (phase.name === 'contract' ? { ...phase, waiting: announced } : phase));
}
