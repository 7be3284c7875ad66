/** Maps steps to Kubernetes Events. Pure. */
import { describeStep, type ClusterStep, type ReleaseStep } from '@holdfast/engine/platform';
import type { AppEvent } from './events.ts';

/** Returns undefined for routine steps. */
export function eventOf(step: ReleaseStep | ClusterStep): AppEvent | undefined {
  const note = describeStep(step);
  switch (step.kind) {
    case 'migrate':
      return { reason: 'Migrating', action: 'Migrate', note, type: 'Normal' };
    case 'contract':
      return { reason: 'Contracting', action: 'Migrate', note, type: 'Normal' };
    case 'admit':
      return { reason: 'InForce', action: 'Release', note, type: 'Normal' };
    case 'update-canaries':
      return step.changes.length === 0
        ? undefined
        : { reason: 'Canary', action: 'Release', note, type: 'Normal' };
    case 'update-recreation':
      return { reason: 'Recreate', action: 'Release', note, type: 'Normal' };
    case 'accept':
      return { reason: 'Accepted', action: 'Release', note, type: 'Normal' };
    case 'roll-back':
      return { reason: 'RolledBack', action: 'Release', note, type: 'Warning' };
    case 'publish-table':
      return {
        reason: step.losesSessions ? 'SessionsLost' : 'OwnersMoved',
        action: 'Route',
        note: `${step.table.service}: ${note}`,
        type: step.losesSessions ? 'Warning' : 'Normal',
      };
    case 'scale-service':
      return { reason: 'Scaled', action: 'Scale', note: `${step.service}: ${note}`, type: 'Normal' };
    case 'delete-object':
      return { reason: 'Deleted', action: 'Delete', note, type: 'Normal' };
    case 'apply-object':
    case 'hand-over':
    case 'tell-table':
    case 'rank-instances':
    case 'suspend-job':
    case 'resume-job':
    case 'start-requested-job':
      return undefined;
  }
}
