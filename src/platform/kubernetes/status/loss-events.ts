/**
 * Derives Events about lost sessions from two successive statuses. Without handoff, an instance that dies loses its
 * sessions, often without any controller step that could report it. Pure.
 */
import type { AppEvent } from './events.ts';

interface ReportedInstance {
  readonly id: string;
  readonly state: string;
  readonly incarnation: string;
  readonly share?: number;
  readonly problem?: string;
}

interface ReportedService {
  readonly name: string;
  readonly stateful: boolean;
  /** Present for a service with handoff, whose losses are reported when the owner table is published. */
  readonly copies?: object;
  readonly instances: readonly ReportedInstance[];
}

/** Returns a Warning for each instance that had users and stopped without a drain. */
export function lossEvents(before: readonly ReportedService[], now: readonly ReportedService[]): AppEvent[] {
  return before.flatMap(({ name, stateful, copies, instances }) => {
    const service = now.find((one) => one.name === name);
    if (!stateful || copies !== undefined || service === undefined) return [];
    return instances.filter(hasUsers).flatMap(({ id, incarnation, share = 0 }): AppEvent[] => {
      const next = service.instances.find((one) => one.id === id);
      if (next?.incarnation === incarnation && next.state !== 'dead' && next.state !== 'starting') return [];
      const why = next?.problem === undefined ? '' : ` (${next.problem})`;
      const note = `${name}: the sessions of ${Math.round(share * 100)} % of the users are lost: ${id} has stopped without a drain${why}`;
      return [{ reason: 'SessionsLost', action: 'Route', note, type: 'Warning' }];
    });
  });
}

function hasUsers({ state, share = 0 }: ReportedInstance): boolean {
  return share > 0 && (state === 'ready' || state === 'unready');
}
