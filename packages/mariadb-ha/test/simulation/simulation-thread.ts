/**
 * A worker thread that runs simulations until one fails. They would take twice as long in the test's thread, because
 * node:test tracks every promise there.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { simulateOvertakenChange, simulateRestores, simulateTopologyChanges } from './change-simulation.ts';
import { FAULTY } from './faulty-members.ts';
import { simulateGalera } from './galera-simulation.ts';
import {
  simulate,
  simulateOvertakenClone,
  simulatePowerCuts,
  simulateRace,
  simulateSlowLease,
  SLOW_WRITE,
  type Scenario,
} from './simulation.ts';

const SCENARIOS = {
  faults: simulate,
  'overtaken change': simulateOvertakenChange,
  'outdated claim': simulateRace('outdateClaim'),
  'overtaken switchover': simulateRace('overtakeSwitchover'),
  'unheard failover': simulateRace('failOverUnheard'),
  'unheard switchover': simulateRace('switchOverUnheard'),
  'harmless events': simulateRace('passHarmlessEvents'),
  'overtaken clone': simulateOvertakenClone,
  'abandoned change to single': simulateRace('abandonChangeToSingle'),
  'replication power cuts': simulatePowerCuts,
  'Galera power cuts': simulateGalera,
  'topology changes': simulateTopologyChanges,
  'slow lease': (seed: number) => simulateSlowLease(seed),
  'faults with a slow lease': simulateSlowLease,
  'Galera with a slow lease': (seed: number, cuts: number) => simulateGalera(seed, cuts, SLOW_WRITE),
  restores: simulateRestores,
};

export interface Runs {
  readonly scenario: Scenario;
  readonly firstSeed: number;
  readonly count: number;
  /** The number of faults in each run. */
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

async function findingsOf({ scenario, firstSeed, count, faults, faulty = '' }: Runs): Promise<Findings> {
  FAULTY[faulty]?.makeFaulty();
  const sums = { acknowledged: 0, changes: 0, storageFaults: 0 };
  for (let seed = firstSeed; seed < firstSeed + count; seed += 1) {
    const { wrong, said, acknowledged, changes, storageFaults } = await SCENARIOS[scenario](seed, faults);
    if (wrong.length > 0) return { ...sums, failed: { seed, wrong, said: said() } };
    sums.acknowledged += acknowledged;
    sums.changes += changes;
    sums.storageFaults += storageFaults;
  }
  return sums;
}

parentPort?.postMessage(await findingsOf(workerData as Runs), []);
