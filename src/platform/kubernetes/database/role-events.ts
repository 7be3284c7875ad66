/** The servers of a database change their roles by themselves, without a step of the controller: its condition shows it. Pure. */
import type { AppEvent } from '../events.ts';
import type { NewCondition } from '../report-status.ts';

/** An Event when the primary or the standby is another one, or when there is none any more. */
export function roleEvents(before: readonly NewCondition[], now: readonly NewCondition[]): AppEvent[] {
  const [last, next] = [before, now].map((all) => all.find(({ type }) => type === 'DatabaseRedundant'));
  if (next === undefined || next.message === last?.message) return [];
  const about = { action: 'Replicate', note: next.message ?? '' };
  if (next.status === 'True') return [{ ...about, reason: 'StandbyReady', type: 'Normal' }];
  // Servers that begin have lost nothing.
  return last === undefined ? [] : [{ ...about, reason: 'NoStandby', type: 'Warning' }];
}
