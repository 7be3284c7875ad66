/**
 * Derives lost sessions from two successive statuses. Without handoff, an instance that dies loses its
 * sessions, often without any controller step that could report it. Pure.
 */
import type { Change } from './status-changes.ts';

interface ReportedInstance {
  readonly id: string;
  readonly state: string;
  readonly incarnation: string;
  readonly share?: number;
  readonly problem?: string;
}

export interface ReportedService {
  readonly name: string;
  readonly stateful: boolean;
  readonly sharesSessions?: boolean | undefined;
  /** Present for a service with handoff, whose losses are reported when the owner table is published. */
  readonly copies?: object;
  readonly instances: readonly ReportedInstance[];
}

/** Reports each instance that had users and stopped without a drain. */
export function sessionLosses(before: readonly ReportedService[], now: readonly ReportedService[]): Change[] {
  return before.flatMap(({ name, stateful, sharesSessions, copies, instances }) => {
    const service = now.find((one) => one.name === name);
    if (!stateful || sharesSessions === true || copies !== undefined || service === undefined) return [];
    return instances.filter(hasUsers).flatMap(({ id, incarnation, share = 0 }): Change[] => {
      const next = service.instances.find((one) => one.id === id);
      if (next?.incarnation === incarnation && next.state !== 'dead' && next.state !== 'starting') return [];
      const why = next?.problem === undefined ? '' : ` (${next.problem})`;
      const whose = share > 0 ? `of ${Math.round(share * 100)} % of the users` : 'of its remaining users';
      const text = `the sessions ${whose} are lost: ${id} has stopped without a drain${why}`;
      return [{ kind: 'session-loss', part: name, text }];
    });
  });
}

/** An unready instance has no share of the new users, but keeps its sticky ones. */
function hasUsers({ state, share = 0 }: ReportedInstance): boolean {
  return state === 'unready' || (state === 'ready' && share > 0);
}
