import type { ProcessStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';

/**
 * The database phase on a machine starts the missing servers and waits until the database responds. An external
 * database is only watched.
 */
export function planDatabase({ observed }: PhaseInput): PhasePlan<ProcessStep> {
  const { state, problem, members = [], missing = [], hasNewSettings } = observed.database;
  // This goes first, so that a server which starts for the same change starts with them.
  if (hasNewSettings === true)
    return {
      steps: [{ kind: 'apply-settings' }],
      waiting: [{ part: 'database', reason: 'its settings are being applied' }],
    };
  const absent = members.filter((member) => member.state === 'absent');
  const ids = [...absent.map(({ id }) => id), ...missing];
  const steps = ids.map((id) => ({ kind: 'start-database', id }) as const);
  if (state === 'none' || state === 'ready') return { steps, waiting: [] };
  const otherwise = state === 'starting' ? 'starting' : 'not responding';
  const reason = steps.length > 0 ? 'starting' : (problem ?? otherwise);
  return { steps, waiting: [{ part: 'database', reason }] };
}
