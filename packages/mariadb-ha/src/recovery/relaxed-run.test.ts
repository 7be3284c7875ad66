import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeRelaxedRun, stateAfter, type RecoveredData, type RelaxedRun } from './relaxed-run.ts';

const RUN: RelaxedRun = { history: 'h', boot: 'first', sequence: 5, tables: 'shop 1', hasSingleThread: true };

function verdictOn(data: Partial<RecoveredData>, run = RUN): string {
  const usual = { ...RUN, serverId: 2, applied: '0-1-10', logged: '0-1-10' };
  const verdict = judgeRelaxedRun(run, { ...usual, ...data });
  return typeof verdict === 'string' ? verdict : verdict.damage;
}

test('the binary log is kept only if it ends where the data does, whatever the boot id says', () => {
  for (const boot of ['first', 'second']) {
    assert.equal(verdictOn({ boot }), 'intact');
    for (const logged of ['0-1-9', '0-1-11', '']) assert.equal(verdictOn({ boot, logged }), 'wrong-log');
  }
});

test('after a schema change, only a killed process leaves a position that can be trusted', () => {
  const tables = 'shop 2';
  for (const logged of ['0-1-10', '0-1-11']) {
    assert.equal(verdictOn({ tables, logged }), 'intact');
    assert.match(verdictOn({ tables, logged, boot: 'second' }), /during a schema change/);
  }
  for (const logged of ['0-1-9', '0-1-12'])
    assert.match(verdictOn({ tables, logged }), /during a schema change/);
});

test('errant transactions and an earlier verdict are damage', () => {
  assert.match(verdictOn({ logged: '0-2-11' }), /errant/);
  assert.equal(verdictOn({}, { ...RUN, damage: 'as before' }), 'as before');
});

test('a new binary log remembers earlier primaries, but nothing after the data', () => {
  assert.equal(stateAfter('0-1-10', '0-2-4,0-1-8'), '0-2-4,0-1-10');
  assert.equal(stateAfter('0-1-10', '0-1-12,0-3-15'), '0-1-10');
  assert.equal(stateAfter('0-1-10', ''), '0-1-10');
});
