import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { failuresAfter } from '@holdfast/base';
import { RESTART_BACKOFF, STABLE_AFTER } from '@holdfast/base/testing';
import { serverState, type ServerState } from './server-state.ts';
import type { ServerRun } from './server-process.ts';

test('a running server has the state of its last probe, and is never due for a start', () => {
  const answers: ServerState[] = [{ state: 'ready' }, { state: 'unready', problem: 'no answer' }];
  for (const answer of answers) assert.deepEqual(serverState({ failures: 5 }, answer, 0), answer);
  assert.deepEqual(serverState({ failures: 0 }, undefined, 0), { state: 'starting' });
});

test('a server that never ran is due for a start, and one that has died again is failed', () => {
  assert.deepEqual(serverState(undefined, undefined, 0), { state: 'absent' });
  const run: ServerRun = { failures: 2, exitedAt: 0, exit: 'the volume is full' };
  const failed = { state: 'failed', problem: 'the volume is full', startsIn: 900 };
  assert.deepEqual(serverState(run, { state: 'ready' }, 100), failed);
  assert.equal(serverState(run, { state: 'ready' }, 1_000).state, 'absent');
});

/** The duration of each run after its first response, if it responds. */
const lives = fc.array(fc.option(fc.nat(2 * STABLE_AFTER), { nil: undefined }), { maxLength: 30 });

test('a server is always restarted: at once after a stable run, and otherwise with a bounded backoff', async () => {
  await fc.assert(
    fc.property(lives, (lasted) => {
      let now = 0;
      let failures = 0;
      let before = 0;
      for (const time of lasted) {
        const readyAt = time === undefined ? undefined : now;
        now += time ?? 1;
        failures = failuresAfter({ readyAt, failures }, now);
        const run = { readyAt, failures, exitedAt: now, exit: 'died' };
        const { startsIn = Infinity } = serverState(run, undefined, now);
        const isStable = time !== undefined && time >= STABLE_AFTER;
        assert.ok(isStable ? startsIn === 0 : startsIn >= Math.max(before, RESTART_BACKOFF.first));
        assert.ok(startsIn <= RESTART_BACKOFF.most);
        now += startsIn;
        assert.equal(serverState(run, undefined, now).state, 'absent');
        before = startsIn;
      }
    }),
  );
});
