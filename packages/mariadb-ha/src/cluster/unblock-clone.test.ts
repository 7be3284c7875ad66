import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blockingConnections } from './unblock-clone.ts';

const LEADER = { id: 1, user: 'shop', state: 'Waiting for semi-sync ACK from slave' };
const FOLLOWER = { id: 2, user: 'shop', state: 'Commit' };
const COPY = { id: 3, user: 'admin', state: 'Waiting for backup lock' };
const AGENT = { id: 4, user: 'admin', state: 'Filling schema table' };

test('the leader of a commit group is killed after its followers', () => {
  assert.deepEqual(blockingConnections([LEADER, FOLLOWER, COPY, AGENT], 'admin'), [2, 1]);
});

test('no connection is killed unless both a clone and a write are waiting', () => {
  assert.deepEqual(blockingConnections([LEADER, FOLLOWER], 'admin'), []);
  assert.deepEqual(blockingConnections([FOLLOWER, COPY], 'admin'), []);
});
