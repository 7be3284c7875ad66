import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wsrepStatus, wsrepProblem, type WsrepStatus } from './wsrep-status.ts';

const WELL = {
  wsrep_cluster_status: 'Primary',
  wsrep_ready: 'ON',
  wsrep_local_state_comment: 'Synced',
  wsrep_cluster_state_uuid: '5f495ae7-fdd8-11f1-a93f-2602c6204174',
  wsrep_last_committed: '17',
  wsrep_local_cached_downto: '3',
  wsrep_flow_control_sent: '0',
  wsrep_flow_control_paused_ns: '0',
  wsrep_local_cert_failures: '0',
  wsrep_local_bf_aborts: '0',
};

const status = (values: Readonly<Record<string, string>> = {}): WsrepStatus =>
  wsrepStatus(new Map(Object.entries({ ...WELL, ...values })));

test('only a server that has caught up with the primary component is synced', () => {
  assert.equal(status().isSynced, true);
  assert.equal(status({ wsrep_cluster_status: 'non-Primary' }).isSynced, false);
  assert.equal(status({ wsrep_ready: 'OFF' }).isSynced, false);
  const donor = status({ wsrep_local_state_comment: 'Donor/Desynced' });
  assert.deepEqual([donor.isSynced, donor.isDonor, donor.isPart], [false, true, true]);
});

test('lost quorum, conflicts and flow control are reported separately', () => {
  assert.equal(wsrepProblem(status(), status(), 1_000), undefined);
  assert.match(wsrepProblem(status(), status({ wsrep_cluster_status: 'non-Primary' }), 50) ?? '', /majority/);
  assert.match(wsrepProblem(status(), status({ wsrep_local_bf_aborts: '1' }), 1_000) ?? '', /1213/);
  const slow = (pausedMs: number): WsrepStatus =>
    status({ wsrep_flow_control_sent: '2', wsrep_flow_control_paused_ns: `${pausedMs}000000` });
  assert.match(wsrepProblem(status(), slow(300), 1_000) ?? '', /flow control/);
  assert.equal(wsrepProblem(status(), slow(3), 1_000), undefined, 'short pauses are usual');
  const later = status({ wsrep_local_cert_failures: '4' });
  assert.equal(wsrepProblem(later, later, 1_000), undefined, 'what was is over');
});

test('one long pause is reported by the server that requested it, even if it began just before a poll', () => {
  const paused = (ms: number, requested: string): WsrepStatus =>
    status({
      wsrep_flow_control_sent: '1',
      wsrep_flow_control_paused_ns: `${ms}000000`,
      wsrep_flow_control_requested: requested,
    });
  assert.equal(wsrepProblem(status(), paused(50, 'true'), 2_000), undefined);
  assert.match(wsrepProblem(paused(50, 'true'), paused(1_500, 'false'), 2_000) ?? '', /flow control/);
  assert.equal(
    wsrepProblem(paused(50, 'false'), paused(1_500, 'false'), 2_000),
    undefined,
    'another one asked',
  );
});

test('a server that reports no checkpoint uses the position of its last commit', () => {
  assert.equal(status({ wsrep_se_checkpoint: `${WELL.wsrep_cluster_state_uuid}:16` }).kept?.seqno, 16);
  assert.equal(status().kept?.seqno, 17);
});
