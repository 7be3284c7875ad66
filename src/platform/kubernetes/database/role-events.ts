/**
 * Derives Events about database roles from the App's conditions, because the servers change roles without any
 * controller step. Pure.
 */
import type { AppEvent } from '../status/events.ts';
import type { NewCondition } from '../status/report-status.ts';

/** Returns an Event when the primary or the standby has changed, or when there is no longer a standby. */
export function roleEvents(before: readonly NewCondition[], now: readonly NewCondition[]): AppEvent[] {
  const [last, next] = [before, now].map((all) => all.find(({ type }) => type === 'DatabaseRedundant'));
  if (next === undefined || next.message === last?.message) return [];
  const about = { action: 'Replicate', note: next.message ?? '' };
  if (next.status === 'True') return [{ ...about, reason: 'StandbyReady', type: 'Normal' }];
  // A new database has not lost a standby, so there is nothing to warn about.
  return last === undefined ? [] : [{ ...about, reason: 'NoStandby', type: 'Warning' }];
}
