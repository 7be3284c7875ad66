/**
 * A thread that simulates one run after the other, until something is wrong. In the thread of a test the runs would take twice as long,
 * since node:test follows every promise there.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { FAULTY } from './faulty-members.ts';
import { simulate } from './simulation.ts';

export interface Runs {
  readonly firstSeed: number;
  readonly count: number;
  /** In each run. */
  readonly faults: number;
  /** How the members are broken: a key of `FAULTY`. */
  readonly faulty?: string;
}

export interface Findings {
  readonly acknowledged: number;
  readonly changes: number;
  readonly storageFaults: number;
  readonly failed?: { readonly seed: number; readonly wrong: readonly string[]; readonly said: string };
}

async function findingsOf({ firstSeed, count, faults, faulty = '' }: Runs): Promise<Findings> {
  FAULTY[faulty]?.makeFaulty();
  const sums = { acknowledged: 0, changes: 0, storageFaults: 0 };
  for (let seed = firstSeed; seed < firstSeed + count; seed += 1) {
    const { wrong, said, acknowledged, changes, storageFaults } = await simulate(seed, faults);
    if (wrong.length > 0) return { ...sums, failed: { seed, wrong, said: said() } };
    sums.acknowledged += acknowledged;
    sums.changes += changes;
    sums.storageFaults += storageFaults;
  }
  return sums;
}

parentPort?.postMessage(await findingsOf(workerData as Runs), []);
