/**
 * Kills all servers under writes, with or without their agents, and touches no volume. The same database must come back by itself, with
 * every acknowledged write. HOLDFAST_POWER_CUTS sets how often, for all topologies together, and HOLDFAST_SEED the order and the pauses.
 */
import assert from 'node:assert/strict';
import { readdir, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { writeStamp } from '../src/server/data-stamp.ts';
import { needsOperator } from '../src/recovery/data-report.ts';
import { serverPaths } from '../src/server/server-config.ts';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { until } from '@holdfast/testing/command';
import { contradictions, rowsAt } from './kept-writes.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { rolesOf } from './roles.ts';
import { keepsWrites } from './under-writes.ts';
import { redundant } from './volumes.ts';
import type { Writers } from './writers.ts';

const CUTS = Number(process.env['HOLDFAST_POWER_CUTS'] ?? 10);
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
/** The possible delays between the first and the last kill, in ms. With the longest, the first server is back before the last dies. */
const SPREAD = [0, 50, 500, 2_000, 5_000];
/** The longest time for which a recovery runs before the next cut interrupts it, in ms. */
const INTERRUPTED_AFTER = 4_000;
/** The longest time of steady writes before a cut, in ms. The lease's position gets ahead of the other servers' disks in it. */
const STEADY_FOR = 2_000;
/** At most this many acknowledgements were sent before the kills and arrive after them. */
const IN_FLIGHT = 4;

const TOPOLOGIES = [
  ['galera', 0.6, { isGalera: true }],
  ['writers: all', 0.2, { isGalera: true, isMultiPrimary: true }],
  ['replication', 0.2, {}],
] as const;

for (const [topology, share, differences] of TOPOLOGIES) {
  const cuts = Math.ceil(CUTS * share);
  test(`${cuts} kills of all servers need no operator and lose no write with ${topology} (seed ${SEED})`, (t) =>
    keepsWrites(async (database, writers) => {
      const random = randomFrom(SEED);
      const { history } = await database.lease();
      database.keepStarting();
      for (let n = 1; n <= cuts; n += 1) {
        const how = await killAll(database, random);
        if (n < cuts && random.next() < 0.25) {
          await delay(random.next() * INTERRUPTED_AFTER);
          t.diagnostic(`${how}: the next cut interrupts the recovery`);
          continue;
        }
        t.diagnostic(`${how}: writes went on after ${Math.round(await recovery(database, writers))} ms`);
        assert.equal((await database.lease()).history, history, database.logs());
        if (random.next() < 0.3) continue;
        await database.complete();
        await writers.goOnFor(random.next() * STEADY_FOR);
      }
      t.diagnostic(`${writers.acknowledged} writes were acknowledged`);
    }, differences));
}

test('replicas whose unsynced files a power cut has emptied continue without a clone', () =>
  keepsWrites(async (database, writers) => {
    const { standby } = await database.healthy();
    const agents = [...database.agents.values()];
    for (const agent of agents) agent.kill('SIGKILL');
    await Promise.all(agents.map(({ ended }) => ended));
    for (const { id } of database.members) {
      database.killServer(id);
      const { data } = serverPaths(join(database.folder, id));
      const lost = id === standby?.id ? /^relay\.\d+$/ : /^(master\.info|relay-log\.info|relay\.index)$/;
      for (const name of await readdir(data)) if (lost.test(name)) await truncate(join(data, name));
    }
    database.keepStarting();
    await recovery(database, writers);
    await database.complete();
    assert.doesNotMatch(database.logs(), /clones the data/);
  }));

test('logs that end within an event hang neither the replay of a relay log nor a clone', () =>
  keepsWrites(async (database) => {
    const { standby, third } = await rolesOf(database);
    for (const [id, logs] of [
      [standby, /^relay\.\d+$/],
      [third, /^binlog\.\d+$/],
    ] as const) {
      const agent = database.agents.get(id);
      database.killServer(id);
      agent?.kill('SIGKILL');
      await agent?.ended;
      const { data } = serverPaths(join(database.folder, id));
      const names = (await readdir(data)).filter((name) => logs.test(name));
      const last = join(data, names.toSorted().at(-1) ?? '');
      await truncate(last, (await stat(last)).size - 5);
      if (id === third)
        await writeStamp(join(database.folder, id), { history: 'another', epoch: 1, isSingle: false });
      database.start(id);
      await redundant(database);
    }
    assert.doesNotMatch(database.logs(), /can't be saved/);
  }));

/** @returns a description of the kills */
async function killAll(database: ReplicatedDatabase, random: Random): Promise<string> {
  const { primary, state, epoch } = await database.lease();
  const kill = (id: string): void => {
    if (random.next() < 0.3) database.killServer(id);
    else database.agents.get(id)?.kill('SIGKILL');
  };
  // A successor that has the lease, but not yet its predecessor's last writes, is too rare to leave to chance.
  const isDuringFailover = random.next() < 0.5 && state === 'active';
  const first = isDuringFailover ? primary : null;
  if (first !== null) {
    kill(first);
    await until(
      () => `${first} has a successor: ${database.logs()}`,
      async () => (await database.lease()).epoch > epoch,
    );
  }
  const spread = random.pick(isDuringFailover ? SPREAD.slice(0, 3) : SPREAD);
  const rest = database.members.filter(({ id }) => id !== first);
  await Promise.all(rest.map(({ id }) => delay(random.next() * spread).then(() => kill(id))));
  return `killed within ${spread} ms${isDuringFailover ? ' of a failover' : ''}`;
}

/**
 * Waits for the next acknowledged write, and checks that the primary has all earlier ones.
 * @returns the duration in ms
 */
async function recovery(database: ReplicatedDatabase, writers: Writers): Promise<number> {
  const since = performance.now();
  const before = [...writers.writes];
  await until(
    () => `writes go on: ${database.logs()}`,
    async () => {
      const lease = await database.lease();
      assert.ok(!needsOperator(lease.blocked), `${JSON.stringify(lease)}\n${database.logs()}`);
      const acknowledged = writers.writes
        .slice(before.length)
        .filter(({ outcome }) => outcome === 'acknowledged');
      if (lease.state !== 'active' || acknowledged.length <= IN_FLIGHT) return false;
      // The lease may still name a server that is dead.
      const rows = await rowsAt(database, lease.primary ?? '').catch(() => undefined);
      if (rows !== undefined) assert.deepEqual(contradictions(before, rows), [], database.logs());
      return rows !== undefined;
    },
  );
  return performance.now() - since;
}
