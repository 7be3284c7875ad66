import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Interrupted } from '../load/interrupted.ts';
import { checkedWrites } from './checked-writes.ts';

const drill = { writesTo: 'database' } as const;

test('lost writes are counted', async (t) => {
  const { lost } = await checkedWrites(drill, { count: 9, lost: () => Promise.resolve([2, 3]) }, t.signal);
  assert.deepEqual(lost, ['2 of 9 writes that the database had acknowledged']);
});

test('writes that cannot be checked are a finding, and no error', async (t) => {
  const writes = { count: 9, lost: () => Promise.reject(new Error('it is away')) };
  const { wrong } = await checkedWrites(drill, writes, t.signal);
  assert.deepEqual(wrong, ['the writes to the database could not be checked: it is away']);
});

test('Ctrl-C ends a check that gets no response', async () => {
  const user = new AbortController();
  const check = checkedWrites(drill, { count: 9, lost: () => new Promise(() => undefined) }, user.signal);
  user.abort();
  await assert.rejects(check, Interrupted);
});
