/**
 * Runs long fault sequences against the real reconcile code on a simulated cluster, and checks the invariants after
 * each step. HOLDFAST_CONTROLLER_FAULTS sets the number of faults and HOLDFAST_SEED the first seed. A failure prints
 * its seed.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import type { SimulationOptions } from './simulation.ts';
import { COMPUTES_ANEW, told, type Stories, type Told } from './stories.ts';
import { inSoak } from '@holdfast/testing/soak';

const FAULTS = Number(process.env['HOLDFAST_CONTROLLER_FAULTS'] ?? 500);
const FIRST_SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const THREADS = inSoak(availableParallelism(), 1);
const THREAD = new URL('story-thread.ts', import.meta.url);

/** A worker thread is twice as fast, because node:test tracks every promise in the test's own thread. */
async function inThread(stories: Stories, signal: AbortSignal): Promise<Told> {
  const thread = new Worker(THREAD, { workerData: stories, execArgv: [] });
  try {
    const [result] = (await once(thread, 'message', { signal })) as [Told];
    return result;
  } finally {
    await thread.terminate();
  }
}

test(`${FAULTS} faults break no guarantee, and a release after them ends as if nothing had happened`, async (t) => {
  const shares = Array.from({ length: THREADS }, (_, at) => {
    const stories = { faults: FAULTS / THREADS, seed: FIRST_SEED + at, stride: THREADS };
    return inThread(stories, t.signal);
  });
  const all = await Promise.all(shares);
  const sum = (of: keyof Told): number => all.reduce((total, share) => total + share[of], 0);
  t.diagnostic(`${sum('faults')} faults in ${sum('stories')} stories`);
});

test('the same seed gives the same run, write for write, whatever the reconcile cache holds', async () => {
  // Events are left out, because no decision depends on them.
  const writes = async (options: SimulationOptions): Promise<unknown[]> =>
    (await told(FIRST_SEED, inSoak(4_000, 60), options)).api.history.filter(({ kind }) => kind !== 'Event');
  assert.deepEqual(await writes({}), await writes(COMPUTES_ANEW));
});
