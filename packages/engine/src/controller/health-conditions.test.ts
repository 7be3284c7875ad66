import assert from 'node:assert/strict';
import { test } from 'node:test';
import { healthConditions } from './health-conditions.ts';

test('nothing is reported without an autoscaled service and with the volume as desired', () => {
  assert.deepEqual(healthConditions({}), []);
  assert.deepEqual(healthConditions({ scaling: {} }), []);
});

test('an impossible volume change is reported with what to do', () => {
  const [condition] = healthConditions({ volumeProblem: 'it never shrinks: write 2Gi' });
  assert.deepEqual(condition, {
    type: 'VolumeAsWanted',
    status: 'False',
    reason: 'CannotBeHad',
    message: 'it never shrinks: write 2Gi',
  });
});

test('autoscaling is active when every autoscaler gets metrics', () => {
  const [condition, ...others] = healthConditions({
    scaling: { a: { state: 'active' }, b: { state: 'active' } },
  });
  assert.deepEqual([condition?.type, condition?.status, others], ['ScaledByLoad', 'True', []]);
  assert.deepEqual(healthConditions({ scaling: { a: { state: 'active' }, b: { state: 'unknown' } } }), []);
});

test('each service that is not scaled is named with the reason', () => {
  const scaling = {
    a: { state: 'blind', problem: 'no figures' },
    b: { state: 'unknown' },
    c: { state: 'blind', problem: 'none either' },
  } as const;
  const [condition] = healthConditions({ scaling });
  assert.equal(condition?.status, 'False');
  assert.match(condition.message, /^a keeps .*: no figures\nc keeps .*: none either$/);
});

test('a contract is reported in every state, and never affects readiness', () => {
  const files = ['V5__less.sql'];
  const shown = (state: 'pending' | 'running' | 'held' | 'applied'): unknown =>
    healthConditions({ contract: { state, files, reason: 'why' } });
  const condition = { type: 'SchemaContracted', message: 'V5__less.sql: why' };
  assert.deepEqual(shown('pending'), [{ ...condition, status: 'False', reason: 'Pending' }]);
  assert.deepEqual(shown('running'), [{ ...condition, status: 'False', reason: 'Applying' }]);
  assert.deepEqual(shown('held'), [{ ...condition, status: 'False', reason: 'Failed' }]);
  assert.deepEqual(shown('applied'), [{ ...condition, status: 'True', reason: 'Applied' }]);
});

test('failover readiness is reported with the server that would be promoted', () => {
  const shown = (isSafe: boolean): unknown => healthConditions({ outlook: { isSafe, sentence: 'who' } });
  const condition = { type: 'DatabaseRedundant', message: 'who' };
  assert.deepEqual(shown(true), [{ ...condition, status: 'True', reason: 'StandbyReady' }]);
  assert.deepEqual(shown(false), [{ ...condition, status: 'False', reason: 'NoStandby' }]);
});
