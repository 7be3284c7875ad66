/**
 * Long stories of faults for the real rounds on a simulated cluster; its promises are checked after each step. HOLDFAST_CONTROLLER_FAULTS
 * says how many faults there are, HOLDFAST_SEED with which story they begin. A failure names its seed.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { disturb, disturbance } from '../../test/simulation/disturbance.ts';
import { Simulation, type Release } from '../../test/simulation/simulation.ts';

const FAULTS = Number(process.env['HOLDFAST_CONTROLLER_FAULTS'] ?? 200);
const FIRST_SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const STEPS = 400;
const FIRST: Release = { number: 1, kind: 'good', files: 1, more: false };
/** No story tells of it, so it was never refused. */
const LAST: Release = { number: 9, kind: 'good', files: 9, more: false };

async function told(seed: number, steps: number): Promise<Simulation> {
  const simulation = new Simulation();
  simulation.release(FIRST);
  if (seed % 4 !== 0) await simulation.settle();
  await disturb(simulation, fc.sample(disturbance, { seed, numRuns: steps }));
  simulation.release(LAST);
  await simulation.settle();
  return simulation;
}

test(`${FAULTS} faults break no promise, and a release after them ends as if nothing had happened`, async (t) => {
  const undisturbed = (await told(0, 0)).state();
  let [faults, seed] = [0, FIRST_SEED];
  for (; faults < FAULTS; seed += 1)
    try {
      const simulation = await told(seed, STEPS);
      assert.deepEqual(simulation.state(), undisturbed);
      assert.equal(simulation.condition('Ready')?.status, 'True');
      faults += simulation.faults;
    } catch (cause) {
      throw new Error(`seed ${seed}, after ${faults} faults`, { cause });
    }
  t.diagnostic(`${faults} faults in ${seed - FIRST_SEED} stories`);
});

test('the same seed is the same run, write for write', async () => {
  // Nothing is decided by an Event.
  const writes = async (): Promise<unknown[]> =>
    (await told(FIRST_SEED, 60)).api.history.filter(({ kind }) => kind !== 'Event');
  assert.deepEqual(await writes(), await writes());
});
