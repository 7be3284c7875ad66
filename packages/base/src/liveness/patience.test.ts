import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { afterSighting, fullPatience, type Sighting } from './patience.ts';
import { killWhenStuck, patientLimit } from './patient-limit.ts';
import type { ThreadActivity } from './thread-activity.ts';

const LIMIT = 60_000;

/** Returns after how many seconds the limit is used up, with one sighting each second. */
function secondsUntilOver(look: (second: number) => Sighting): number {
  let patience = fullPatience(0);
  let second = 0;
  while (patience.used < LIMIT) {
    second += 1;
    patience = afterSighting(patience, look(second), second * 1_000);
  }
  return second;
}

function thread(state: string, ran = 0, waited = 0, id = 1): ThreadActivity {
  return { id, isMain: id === 1, state, ran, waited };
}

test('work that sleeps, is stopped, spins or cannot be seen gets exactly its limit', () => {
  assert.equal(
    secondsUntilOver(() => ({})),
    60,
  );
  assert.equal(
    secondsUntilOver(() => ({ threads: [thread('S')] })),
    60,
  );
  assert.equal(
    secondsUntilOver(() => ({ threads: [thread('T')] })),
    60,
  );
  assert.equal(
    secondsUntilOver((second) => ({ threads: [thread('R', second * 1_000)] })),
    60,
  );
});

test('work that gets a twentieth of a CPU gets twenty times as long', () => {
  assert.equal(
    secondsUntilOver((second) => ({ threads: [thread('R', second * 50)] })),
    1_200,
  );
});

test('threads that wait for each other on a fast machine get no extra time', () => {
  const look = (second: number): Sighting => ({
    threads: [1, 2, 3, 4].map((id) => thread('R', second * 500, second * 500, id)),
  });
  assert.equal(secondsUntilOver(look), 60);
});

test('a slow disk holds the limit up, and a dead one does not', () => {
  assert.equal(
    secondsUntilOver((second) => ({ threads: [thread('D', second * 20, second)] })),
    3_000,
  );
  assert.equal(
    secondsUntilOver(() => ({ threads: [thread('D')] })),
    60,
  );
});

test('the limit begins again with each new milestone, but not with a repeated one', () => {
  const steps = (second: number): Sighting => ({ milestones: [`${Math.min(Math.floor(second / 50), 9)}`] });
  assert.equal(secondsUntilOver(steps), 450 + 60);
  assert.equal(
    secondsUntilOver((second) => ({ milestones: [second % 2 ? 'starting' : 'dead'] })),
    2 + 60,
  );
});

test('work that grows with the data may compute, but not sleep', () => {
  const working = (second: number): Sighting => ({
    growsWithData: true,
    threads: [thread(second <= 1_000 ? 'R' : 'S', second * 1_000)],
  });
  assert.equal(secondsUntilOver(working), 1_000 + 50);
});

test('a wait ends even if the work seems to be under way for ever', () => {
  assert.equal(
    secondsUntilOver(() => ({ isUnderWay: true })),
    6_000,
  );
  assert.equal(
    secondsUntilOver(() => ({ threads: [thread('R')] })),
    6_000,
  );
});

test('a pause of the whole machine does not use the limit up', () => {
  assert.equal(afterSighting(fullPatience(0), {}, 3_600_000).used, 5_000);
});

test('a limit whose questions fail still ends', async () => {
  // The limit's own timer does not keep a process alive.
  using _ = setInterval(() => undefined, 1_000);
  using limit = patientLimit(10, () => Promise.reject(new Error('no response')));
  await once(limit.signal, 'abort');
  assert.match(String(limit.signal.reason), /no progress for 0\.01 s/);
});

test('a program that only sleeps is killed', async () => {
  const child = spawn('sleep', ['600']);
  killWhenStuck(child, 50);
  assert.deepEqual(await once(child, 'close'), [null, 'SIGKILL']);
});
