import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentProblems } from './recent-problems.ts';
import { wsrepStatus } from './wsrep-status.ts';

test('a member that stays desynced is reported until it is synced', () => {
  const problems = new RecentProblems();
  const after = (state: string, seconds: number): string => {
    const values = { wsrep_cluster_status: 'Primary', wsrep_ready: 'ON', wsrep_local_state_comment: state };
    problems.note(wsrepStatus(new Map(Object.entries(values))), seconds * 1_000);
    return problems.text ?? '';
  };
  assert.deepEqual(
    [after('Synced', 0), after('Donor/Desynced', 1), after('Donor/Desynced', 29)],
    ['', '', ''],
  );
  assert.match(after('Donor/Desynced', 32), /desynced/);
  assert.equal(after('Synced', 33), '');
});
