/**
 * Runs whole operators, with their watches, lease and queue, while processes, clocks and the network fail.
 * HOLDFAST_STORIES sets the number of runs and HOLDFAST_SEED the first seed. A failure prints its seed.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { inSoak } from '@holdfast/testing/soak';
import { FAULTY } from './faulty-controllers.ts';
import type { ProcessesTold, ProcessStories } from './process-thread.ts';

const STORIES = Number(process.env['HOLDFAST_STORIES'] ?? inSoak(500, 3));
const FIRST_SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const FAULTS = 100;
const STORIES_TO_FIND = 100;

async function told(stories: Omit<ProcessStories, 'faults'>): Promise<ProcessesTold> {
  const workerData: ProcessStories = { ...stories, faults: FAULTS };
  await using thread = new Worker(new URL('process-thread.ts', import.meta.url), {
    workerData,
    execArgv: [],
  });
  const [result] = (await once(thread, 'message')) as [ProcessesTold];
  return result;
}

const seedsFrom = (first: number, length: number): number[] => Array.from({ length }, (_, at) => first + at);

test(`through ${STORIES * FAULTS} faults only the leader acts, nothing is left undone, and a seed is deterministic`, async (t) => {
  const { terms, logs } = await told({ seeds: [...seedsFrom(FIRST_SEED, STORIES), FIRST_SEED] });
  t.diagnostic(`a controller began to lead ${terms} times`);
  assert.ok(terms > 3 * STORIES, 'something has happened');
  assert.equal(logs.at(-1), logs[0]);
  assert.equal(new Set(logs).size, STORIES);
});

for (const [faulty, { seed, shows }] of Object.entries(FAULTY))
  test(`the checks find ${faulty}`, async (t) => {
    await assert.rejects(
      told({ seeds: seedsFrom(seed, STORIES_TO_FIND), faulty }),
      ({ message, cause }: Error) => {
        t.diagnostic(message.split('\n', 1).join(''));
        return shows.test(String(cause));
      },
    );
  });
