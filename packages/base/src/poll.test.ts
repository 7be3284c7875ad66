import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pollUntil } from './poll.ts';

test('returns the first result that is neither undefined nor false', async () => {
  const results = [undefined, false, 0, 1];
  assert.equal(await pollUntil(() => results.shift(), { interval: 0 }), 0);
});

test('gives up at the timeout, also in the middle of a pause', async () => {
  const signal = new AbortController().signal;
  assert.equal(await pollUntil(() => false, { interval: 3_600_000, timeout: 1, signal }), undefined);
});

test('makes exactly one attempt when the signal is already aborted', async () => {
  let attempts = 0;
  await pollUntil(
    () => {
      attempts++;
    },
    { interval: 3_600_000, signal: AbortSignal.abort() },
  );
  assert.equal(attempts, 1);
});

test('passes on the error of an attempt', async () => {
  await assert.rejects(
    pollUntil(() => Promise.reject(new Error('refused')), { interval: 0 }),
    /refused/,
  );
});
