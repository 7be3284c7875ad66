import { isDeepStrictEqual } from 'node:util';
import { defined } from '@holdfast/base';
import type { ProcessStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { desiredEventHold } from '../maintenance-status.ts';

/**
 * The database phase on a machine applies changed settings, starts the missing servers and waits until the database
 * responds. An external database is only watched.
 */
export function planDatabase(input: PhaseInput): PhasePlan<ProcessStep> {
  return planEventHold(input) ?? planServers(input);
}

/** This comes first, because a server must find the hold when it starts. */
function planEventHold({ desired, observed }: PhaseInput): PhasePlan<ProcessStep> | undefined {
  const hold = desiredEventHold(desired);
  const { members = [], events } = observed.database;
  if (members.length === 0 || hold === events?.hold) return undefined;
  const reason = `its events are being ${hold === undefined ? 'resumed' : 'held'}`;
  return { steps: [{ kind: 'hold-events', ...defined({ hold }) }], waiting: [{ part: 'database', reason }] };
}

function planServers(input: PhaseInput): PhasePlan<ProcessStep> {
  const { state, problem, members = [], missing = [] } = input.observed.database;
  const absent = members.filter((member) => member.state === 'absent');
  const ids = [...absent.map(({ id }) => id), ...missing];
  const steps = ids.map((id) => ({ kind: 'start-database', id }) as const);
  if (hasNewSettings(input)) {
    const waiting = [{ part: 'database', reason: 'its settings are being applied' }];
    return { steps: [{ kind: 'apply-settings' }, ...steps], waiting };
  }
  if (state === 'none' || state === 'ready') return { steps, waiting: [] };
  const otherwise = state === 'starting' ? 'starting' : 'not responding';
  const reason = steps.length > 0 ? 'starting' : (problem ?? otherwise);
  return { steps, waiting: [{ part: 'database', reason }] };
}

/** A dry run plans another file against the controller's last observation, so the settings are compared too. */
function hasNewSettings({ desired, observed }: PhaseInput): boolean {
  const { database } = desired.latest.app;
  const settings = database?.topology === 'external' ? undefined : database?.settings;
  return (
    observed.database.hasNewSettings === true || !isDeepStrictEqual(settings, observed.database.settings)
  );
}
