/** Long seeded fault sequences. Each has an installation, random faults and releases, and a final release. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { ReconcileCache } from '../../src/platform/reconcile-cache.ts';
import { disturb, disturbance } from './disturbance.ts';
import { Simulation, type Release, type SimulationOptions } from './simulation.ts';

const STEPS = 400;
export const FIRST: Release = { number: 1, kind: 'good', files: 1, more: false };
/** No sequence uses this release, so it was never refused. */
export const LAST: Release = { number: 9, kind: 'good', files: 9, more: false };
/** More than there are releases. */
const SPECS = 100;

/** Disables the cache of rendered objects. */
export const COMPUTES_ANEW: SimulationOptions = { computed: () => new ReconcileCache() };

export async function told(
  seed: number,
  steps: number,
  options: SimulationOptions = {},
): Promise<Simulation> {
  const simulation = new Simulation(options);
  simulation.release(FIRST);
  if (seed % 4 !== 0) await simulation.settle();
  await disturb(simulation, await fc.sample(disturbance, { seed, numRuns: steps }));
  simulation.release(LAST);
  await simulation.settle();
  return simulation;
}

export interface Stories {
  /** The minimum number of faults. */
  readonly faults: number;
  /** The seed of the first sequence, and the step to the next one. */
  readonly seed: number;
  readonly stride: number;
}

export interface Told {
  readonly faults: number;
  readonly stories: number;
}

/** @throws with the seed of the first story that breaks a promise, or does not end as if nothing had happened */
export async function tell(wanted: Stories): Promise<Told> {
  const cache = new ReconcileCache(SPECS);
  const undisturbed = (await told(0, 0)).state();
  let faults = 0;
  let stories = 0;
  for (let { seed } = wanted; faults < wanted.faults; seed += wanted.stride)
    try {
      const simulation = await told(seed, STEPS, { computed: () => cache });
      assert.deepEqual(simulation.state(), undisturbed);
      assert.equal(simulation.condition('Ready')?.status, 'True');
      faults += simulation.faults;
      stories += 1;
    } catch (cause) {
      throw new Error(`seed ${seed}, after ${faults} faults`, { cause });
    }
  return { faults, stories };
}
