/**
 * Simulates a replicated database whose servers, agents, disks, network and lease store fail at any moment, and kills of all
 * members on both topologies, topology changes and restores.
 * HOLDFAST_SIMULATIONS sets the number of runs, and HOLDFAST_SEED the first seed. A failure names its seed, which
 * reproduces the run.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { describe, it } from 'node:test';
import { Worker } from 'node:worker_threads';
import { inSoak } from '@holdfast/testing/soak';
import { FAULTY } from './faulty-members.ts';
import type { Findings, Runs } from './simulation-thread.ts';

const RUNS = Number(process.env['HOLDFAST_SIMULATIONS'] ?? inSoak(2_000, 5));
const FIRST_SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const FAULTS = 40;
const CUTS = 6;
const CUT_RUNS = inSoak(100, 3);
const CHANGES = 3;
const CHANGE_RUNS = inSoak(30, 3);
const RUNS_TO_FIND = 100;

async function simulated(runs: Omit<Runs, 'faults'>): Promise<Findings> {
  const others = runs.scenario.endsWith('power cuts') ? CUTS : CHANGES;
  const workerData: Runs = { ...runs, faults: runs.scenario === 'faults' ? FAULTS : others };
  await using thread = new Worker(new URL('simulation-thread.ts', import.meta.url), {
    workerData,
    execArgv: [],
  });
  const [findings] = (await once(thread, 'message')) as [Findings];
  return findings;
}

describe('the simulated database', { concurrency: inSoak(availableParallelism(), 1) }, () => {
  it(`${RUNS * FAULTS} faults lose no acknowledged write, cause no stale read, and are recovered from`, async (t) => {
    const { failed, acknowledged, changes, storageFaults } = await simulated({
      scenario: 'faults',
      firstSeed: FIRST_SEED,
      count: RUNS,
    });
    if (failed !== undefined) assert.fail([`seed ${failed.seed}`, ...failed.wrong, failed.said].join('\n'));
    t.diagnostic(`${acknowledged} writes were acknowledged, and the primary changed ${changes} times`);
    t.diagnostic(`${storageFaults} of the faults struck a volume or the lease`);
    assert.ok(storageFaults >= RUNS, 'volumes have failed');
    assert.ok(changes > 2 * RUNS, 'something has happened');
  });

  for (const scenario of ['Galera power cuts', 'replication power cuts'] as const)
    it(`${CUT_RUNS * CUTS} ${scenario} with intact volumes need no operator and lose no acknowledged write`, async (t) => {
      const { failed, acknowledged, changes } = await simulated({
        scenario,
        firstSeed: FIRST_SEED,
        count: CUT_RUNS,
      });
      if (failed !== undefined) assert.fail([`seed ${failed.seed}`, ...failed.wrong, failed.said].join('\n'));
      t.diagnostic(`${acknowledged} writes were acknowledged, and the primary changed ${changes} times`);
      assert.ok(changes > (CUT_RUNS * CUTS) / 2, 'something has happened');
    });

  for (const scenario of ['topology changes', 'restores'] as const)
    it(`${CHANGE_RUNS * CHANGES} ${scenario} under faults leave every member with the right data`, async () => {
      const { failed, changes } = await simulated({ scenario, firstSeed: FIRST_SEED, count: CHANGE_RUNS });
      if (failed !== undefined) assert.fail([`seed ${failed.seed}`, ...failed.wrong, failed.said].join('\n'));
      assert.ok(changes > CHANGE_RUNS * CHANGES, 'something has happened');
    });

  it('a store that takes 3 s for a write is reported, and delays a failover by two writes', async () => {
    const { failed } = await simulated({
      scenario: 'slow lease',
      firstSeed: FIRST_SEED,
      count: inSoak(20, 1),
    });
    if (failed !== undefined) assert.fail([`seed ${failed.seed}`, ...failed.wrong, failed.said].join('\n'));
  });

  for (const scenario of ['faults with a slow lease', 'Galera with a slow lease'] as const)
    it(`${scenario}: no acknowledged write is lost, and the database recovers`, async () => {
      const { failed } = await simulated({ scenario, firstSeed: FIRST_SEED, count: inSoak(30, 1) });
      if (failed !== undefined) assert.fail([`seed ${failed.seed}`, ...failed.wrong, failed.said].join('\n'));
    });

  it('a primary that is replaced while it hangs does not commit its topology change', async () => {
    const { failed } = await simulated({ scenario: 'overtaken change', firstSeed: 1, count: 2 });
    assert.deepEqual(failed?.wrong, undefined);
  });

  it('a primary whose switchover is overtaken by a failover lets the third member replicate from it', async () => {
    const { failed } = await simulated({ scenario: 'overtaken switchover', firstSeed: 1, count: 3 });
    assert.deepEqual(failed?.wrong, undefined);
  });

  it('each member clones once at the first start, even if the older clone starts last', async () => {
    const { failed } = await simulated({ scenario: 'overtaken clone', firstSeed: 1, count: 2 });
    assert.deepEqual(failed?.wrong, undefined);
  });

  it('writes go on without the replicas in a change to a single server, and none is lost if it is taken back', async () => {
    const count = inSoak(100, 4);
    const { failed } = await simulated({ scenario: 'abandoned change to single', firstSeed: 1, count });
    assert.deepEqual(failed?.wrong, undefined);
  });

  it('a standby that was replaced while it applied its relay log does not take over', async () => {
    const { failed } = await simulated({ scenario: 'outdated claim', firstSeed: 1, count: 3 });
    assert.deepEqual(failed?.wrong, undefined);
  });

  for (const scenario of ['unheard failover', 'unheard switchover'] as const)
    it(`an SQL proxy sends nothing to the former primary after an ${scenario}`, async () => {
      const { failed } = await simulated({ scenario, firstSeed: 1, count: 2 });
      assert.deepEqual(failed?.wrong, undefined);
    });

  it('a slow agent, a brief fence, a withdrawn switchover and completed ones cause no error behind an SQL proxy', async () => {
    const { failed } = await simulated({ scenario: 'harmless events', firstSeed: 1, count: 2 });
    assert.deepEqual(failed?.wrong, undefined);
  });

  for (const [faulty, { seed, scenario = 'faults', finding = /./ }] of Object.entries(FAULTY))
    it(`the checks find ${faulty}`, async (t) => {
      const { failed } = await simulated({ scenario, firstSeed: seed, count: RUNS_TO_FIND, faulty });
      assert.ok(failed, `not found in ${RUNS_TO_FIND} runs`);
      assert.match(failed.wrong[0] ?? '', finding);
      t.diagnostic(`seed ${failed.seed}: ${failed.wrong[0] ?? ''}`);
    });
});
