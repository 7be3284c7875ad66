import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Interrupted } from '../load/interrupted.ts';
import { checkedWrites } from './checked-writes.ts';

const drill = { writesTo: 'database' } as const;

test('lost writes are counted', async (t) => {
  const { lost } = await checkedWrites(
    drill,
    { count: 9, failed: 0, lost: () => Promise.resolve([2, 3]) },
    t.signal,
  );
  assert.deepEqual(lost, ['2 of 9 writes that the database had acknowledged']);
});

test('failed writes are counted, and fail only a planned change behind the SQL proxy', async (t) => {
  const writes = { count: 9, failed: 2, isProxied: true, lost: () => Promise.resolve([]) };
  const planned = { ...drill, isPlanned: true } as const;
  assert.deepEqual(await checkedWrites(drill, writes, t.signal), {
    lost: [],
    wrong: [],
    writes: 9,
    failedWrites: 2,
  });
  assert.deepEqual((await checkedWrites(planned, { ...writes, isProxied: false }, t.signal)).wrong, []);
  assert.deepEqual((await checkedWrites(planned, writes, t.signal)).wrong, [
    '2 writes through the SQL proxy failed',
  ]);
});

test('writes that cannot be checked are a finding, and no error', async (t) => {
  const writes = { count: 9, failed: 0, lost: () => Promise.reject(new Error('it is away')) };
  const { wrong } = await checkedWrites(drill, writes, t.signal);
  assert.deepEqual(wrong, ['the writes to the database could not be checked: it is away']);
});

test('Ctrl-C ends a check that gets no response', async () => {
  const user = new AbortController();
  const check = checkedWrites(
    drill,
    { count: 9, failed: 0, lost: () => new Promise(() => undefined) },
    user.signal,
  );
  user.abort();
  await assert.rejects(check, Interrupted);
});
