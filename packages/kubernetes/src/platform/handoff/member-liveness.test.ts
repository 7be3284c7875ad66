import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ContainerStatus, Pod } from '../observe/kinds.ts';
import { livenessOfMembers, type MemberLiveness, type LivenessInput } from './member-liveness.ts';

const MEMBER = {
  id: 'shop-web-1',
  incarnation: 'first',
  url: 'http://10.0.0.7:7071',
  http: 'http://10.0.0.7',
};
const RUNNING = { running: {} };
const TERMINATED = { terminated: { exitCode: 137 } };

function pod(container: Partial<ContainerStatus> = {}, uid = 'uid1'): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: MEMBER.id, uid, labels: { 'holdfast.dev/service': 'web' } },
    spec: {},
    status: {
      containerStatuses: [{ name: 'web', ready: true, restartCount: 0, state: RUNNING, ...container }],
    },
  };
}

/** By default, the member responded 10 s ago in its container's first run. */
function fate(given: Partial<LivenessInput>): MemberLiveness | undefined {
  const lives = new Map([['first', { uid: 'uid1', restarts: 0, heardAt: 0 }]]);
  const input = {
    members: [MEMBER],
    pods: [pod()],
    present: new Set([MEMBER.id]),
    lives,
    latest: new Map([['uid1', 'first']]),
    now: 10_000,
    ...given,
  };
  return livenessOfMembers(input).get('first');
}

test('an unresponsive member is alive as long as its container runs', () => {
  assert.equal(fate({}), 'there');
  assert.equal(fate({ lives: new Map(), latest: new Map() }), 'there');
});

test('a member whose container exited or was restarted has ended', () => {
  assert.equal(fate({ pods: [pod({ state: TERMINATED })] }), 'ended');
  assert.equal(fate({ pods: [pod({ restartCount: 1 })] }), 'ended');
  assert.equal(fate({ pods: [pod({ state: TERMINATED })], lives: new Map(), latest: new Map() }), 'ended');
});

test('another process responding from its pod proves that a member has ended', () => {
  assert.equal(fate({ latest: new Map([['uid1', 'second']]) }), 'ended');
});

test('a lagging pod status does not count against a member that has just responded', () => {
  assert.equal(fate({ pods: [pod({ restartCount: 1 })], now: 500 }), 'there');
  assert.equal(fate({ pods: [pod({ state: TERMINATED })], now: 500 }), 'there');
});

test('a restart count proves nothing about a member that has never responded', () => {
  assert.equal(fate({ pods: [pod({ restartCount: 3 })], lives: new Map(), latest: new Map() }), 'there');
});

test('a member whose pod has disappeared or was given up is missing', () => {
  assert.equal(fate({ pods: [] }), 'missing');
  assert.equal(fate({ pods: [pod({}, 'uid2')] }), 'missing');
  assert.equal(fate({ present: new Set() }), 'missing');
  assert.equal(fate({ present: new Set(), pods: [pod({ state: TERMINATED })] }), 'ended');
});
