import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupHealth } from './backup-health.ts';
import { RetentionRuns } from './retention-runs.ts';

const HOURS = 6 * 3_600_000;

test('retention that fails is soon tried again, and shows in the status from its second failure until it works', () => {
  const runs = new RetentionRuns();
  const health = (): object =>
    backupHealth({ now: 1, startedAt: 0, archivedUntil: 1, hasBase: true, retentionProblem: runs.problem });
  runs.ended(0, 'AccessDenied');
  assert.deepEqual(
    [health(), runs.isDue(29_000, HOURS), runs.isDue(30_000, HOURS)],
    [{ state: 'ready' }, false, true],
  );
  runs.ended(30_000, 'AccessDenied');
  assert.deepEqual(health(), { state: 'ready', problem: 'expired backups are not deleted: AccessDenied' });
  runs.ended(90_000, undefined);
  assert.deepEqual([health(), runs.isDue(HOURS, HOURS)], [{ state: 'ready' }, false]);
});
