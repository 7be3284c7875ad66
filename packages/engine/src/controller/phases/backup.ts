import type { ProcessStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';

/**
 * The backup phase on a machine runs the backup process. It waits only until that has opened the archive or has failed, because
 * an outage of the store must not hold up a release.
 */
export function planBackup({ observed }: PhaseInput): PhasePlan<ProcessStep> {
  const { backup, database } = observed;
  if (backup?.due === 'stop') return { steps: [{ kind: 'stop-backup' }], waiting: [] };
  if (backup === undefined) return { steps: [], waiting: [] };
  const isDue = backup.due === 'start' && database.state === 'ready';
  const waiting = backup.state === 'starting' ? [{ part: 'backup', reason: 'starting' }] : [];
  return { steps: isDue ? [{ kind: 'start-backup' }] : [], waiting };
}
