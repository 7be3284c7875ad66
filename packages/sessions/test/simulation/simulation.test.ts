/**
 * Runs the handoff protocol in simulated clusters. `HOLDFAST_SIMULATIONS` is the number of runs of each kind, and
 * `HOLDFAST_SEED` the first seed. A failure names its seed, which reproduces the run.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inSoak } from '@holdfast/testing/soak';
import { FAULTY } from './faulty-keepers.ts';
import { KEYS, simulate, type SimulationOptions } from './simulation.ts';

const RUNS = Number(process.env['HOLDFAST_SIMULATIONS'] ?? inSoak(500, 50));
const FIRST_SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
/** The rarest broken rule shows in about one run in a hundred. Starting at this seed, all of them show soon. */
const FIRST_TO_FIND = 140;
const RUNS_TO_FIND = 500;
const KINDS = ['single', 'many', 'deaf'] as const;

function isFaultFound(seed: number, makeKeeper: SimulationOptions['makeKeeper']): boolean {
  for (const faults of KINDS) {
    try {
      simulate(seed, { faults, ...(makeKeeper === undefined ? {} : { makeKeeper }) }).check(KEYS);
    } catch (error) {
      if (error instanceof assert.AssertionError) return true;
      throw error;
    }
  }
  return false;
}

for (const faults of KINDS) {
  test(`nothing is lost, stale or run twice, faults: ${faults}`, () => {
    let answers = 0;
    for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS; seed += 1) {
      const history = simulate(seed, { faults });
      try {
        history.check(KEYS);
      } catch (cause) {
        throw new Error(`seed ${seed}, faults ${faults}`, { cause });
      }
      answers += history.answers;
    }
    assert.ok(answers > 20 * RUNS, `only ${answers} answers in ${RUNS} runs: nothing was tested`);
  });
}

for (const [name, makeKeeper] of Object.entries(FAULTY)) {
  test(`the checks find ${name}`, () => {
    const seeds = Array.from({ length: RUNS_TO_FIND }, (_, n) => n + FIRST_TO_FIND);
    assert.ok(seeds.some((seed) => isFaultFound(seed, makeKeeper)));
  });
}
