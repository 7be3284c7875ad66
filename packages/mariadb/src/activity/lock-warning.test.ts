import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServerConnection } from './connections.ts';
import { blocksApplication, lockWarning } from './lock-warning.ts';

const IDLE = {
  owner: 'web',
  isInternal: false,
  host: '',
  time: 9_000,
  state: 'idle in a transaction',
  statement: '',
};
const holder: ServerConnection = { ...IDLE, connection: 1 };
const waiter = (time: number, lock = 'a row lock in stock', holders = [1]): ServerConnection => ({
  ...IDLE,
  connection: 2,
  time,
  waitsFor: { lock, holders },
});

test('the connection at the head of a long wait is named, and neither a short wait nor one for a named lock', () => {
  const behind = { ...waiter(5_000, 'a lock on stock', [2]), connection: 3 };
  assert.equal(
    lockWarning([behind, waiter(5_000), holder]),
    'connection 1 of web (idle in a transaction) holds up other statements with a row lock in stock; see: holdfast database top',
  );
  for (const others of [[], [waiter(100)], [waiter(5_000, 'a named lock')]])
    assert.equal(lockWarning([holder, ...others]), undefined);
});

test('a transaction without a connection is named before anything waits for it, but not its id', () => {
  const state = 'prepared XA transaction without a connection';
  const orphan = { ...holder, connection: -1, state, detached: { xids: ["X'61',X'',1"] } };
  assert.equal(lockWarning([orphan]), `a ${state} holds locks; see: holdfast database top`);
  assert.equal(lockWarning([{ ...orphan, time: 0 }]), undefined);
});

test("only a wait of the application's own statements counts as blocking it", () => {
  const blocks = (owner: string): boolean =>
    blocksApplication(lockWarning([holder, { ...waiter(5_000), owner }]) ?? assert.fail(owner));
  assert.deepEqual(['web', 'migrator', 'shell'].map(blocks), [true, false, false]);
});
