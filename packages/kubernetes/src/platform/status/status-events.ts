/** Derives Events from two successive statuses, for what changes without a step of the controller. Pure. */
import { describeResult, newResults, type JobStatus } from '@holdfast/engine/status';
import { sessionLosses, type ReportedService } from '@holdfast/engine/watchers';
import { jobId } from '@holdfast/spec/jobs';
import type { AppEvent } from './events.ts';
import type { NewCondition } from './report-status.ts';

/** Returns a Warning for each instance that had users and stopped without a drain. */
export function lossEvents(before: readonly ReportedService[], now: readonly ReportedService[]): AppEvent[] {
  return sessionLosses(before, now).map(({ part, text }) => ({
    reason: 'SessionsLost',
    action: 'Route',
    note: `${part}: ${text}`,
    type: 'Warning',
  }));
}

/** Returns an Event when backups begin to fail, and when they work again. */
export function backupEvents(before: readonly NewCondition[], now: readonly NewCondition[]): AppEvent[] {
  const [last, next] = [before, now].map((all) => all.find(({ type }) => type === 'BackedUp'));
  if (next === undefined || next.reason === last?.reason || next.reason === 'Starting') return [];
  const about = { action: 'Backup', note: next.message ?? '' };
  return [
    next.status === 'True'
      ? { ...about, reason: 'BackupReady', type: 'Normal' }
      : { ...about, reason: 'BackupFailed', type: 'Warning' },
  ];
}

/** Returns an Event when the primary or the standby has changed, or when there is no longer a standby. */
export function roleEvents(before: readonly NewCondition[], now: readonly NewCondition[]): AppEvent[] {
  const [last, next] = [before, now].map((all) => all.find(({ type }) => type === 'DatabaseRedundant'));
  if (next === undefined || next.message === last?.message) return [];
  const about = { action: 'Replicate', note: next.message ?? '' };
  if (next.status === 'True') return [{ ...about, reason: 'StandbyReady', type: 'Normal' }];
  // A new database has not lost a standby, so there is nothing to warn about.
  return last === undefined ? [] : [{ ...about, reason: 'NoStandby', type: 'Warning' }];
}

/** Returns a Warning for each run that has failed or has got stuck. */
export function jobEvents(before: readonly JobStatus[] = [], now: readonly JobStatus[] = []): AppEvent[] {
  const warning = (reason: string, note: string): AppEvent => ({
    reason,
    action: 'RunJob',
    note,
    type: 'Warning',
  });
  const failed = newResults(before, now).filter(({ last }) => !last.succeeded);
  const stuck = now.filter(
    ({ running }) =>
      running?.problem !== undefined &&
      !before.some((job) => job.running?.id === running.id && job.running.problem !== undefined),
  );
  return [
    ...failed.map(({ name, last }) =>
      warning('JobFailed', `${name} ${describeResult(last)}; see: holdfast logs ${jobId(name)}`),
    ),
    ...stuck.map(({ name, running }) => warning('JobStuck', `${name}: ${running?.problem ?? ''}`)),
  ];
}
