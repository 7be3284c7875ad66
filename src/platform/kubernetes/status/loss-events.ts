/** Derives Events about lost sessions from two successive statuses. Pure. */
import { sessionLosses, type ReportedService } from '../../history/session-losses.ts';
import type { AppEvent } from './events.ts';

/** Returns a Warning for each instance that had users and stopped without a drain. */
export function lossEvents(before: readonly ReportedService[], now: readonly ReportedService[]): AppEvent[] {
  return sessionLosses(before, now).map(({ part, text }) => ({
    reason: 'SessionsLost',
    action: 'Route',
    note: `${part}: ${text}`,
    type: 'Warning',
  }));
}
