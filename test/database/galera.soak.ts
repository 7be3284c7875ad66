/**
 * Kills all servers of a Galera cluster under writes, within moments of each other. The same cluster must come back by
 * itself, with every acknowledged write. HOLDFAST_GALERA_ENDS sets how often, and HOLDFAST_SEED the pauses. As a
 * control, the check must catch members that bootstrap from arbitrary data.
 */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { contradictionsIn } from './kept-writes.ts';
import { randomFrom, type Random } from '../support/random.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { keepsWrites, underWrites } from './under-writes.ts';
import { until } from './command.ts';

const ENDS = Number(process.env['HOLDFAST_GALERA_ENDS'] ?? 5);
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
/** The possible delays between the first and the last kill, in ms. */
const SPREAD = [0, 50, 500, 2_000];

const CLUSTER = { isGalera: true } as const;
const BROKEN = fileURLToPath(new URL('variants/any-data.ts', import.meta.url));

/** Kills them in random order. An earlier victim may or may not be back when the last one dies. */
async function endAll(database: ReplicatedDatabase, random: Random): Promise<void> {
  const spread = random.pick(SPREAD);
  const order = database.members.map(({ id }) => ({ id, at: random.next() * spread }));
  await Promise.all(
    order.map(async ({ id, at }) => {
      await delay(at);
      database.killServer(id);
    }),
  );
}

const clusterOf = async (database: ReplicatedDatabase): Promise<string | undefined> =>
  (await database.lease()).position?.split(':')[0];

test(`a Galera cluster whose servers are all killed comes back ${ENDS} times (seed ${SEED})`, async (t) => {
  const random = randomFrom(SEED);
  await keepsWrites(async (database, writers) => {
    await database.complete();
    const cluster = await clusterOf(database);
    for (let n = 0; n < ENDS; n += 1) {
      if (random.pick([true, true, false])) await database.healthy();
      await endAll(database, random);
      const pause = await writers.goOn();
      t.diagnostic(`writes went on after ${Math.round(pause)} ms`);
      assert.deepEqual(await contradictionsIn(database, writers.writes), [], database.told());
      assert.equal(await clusterOf(database), cluster, database.told());
    }
    t.diagnostic(`${writers.acknowledged} writes were acknowledged`);
  }, CLUSTER);
});

test('a cluster that lacks its latest writes waits until the operator chooses a server', async () => {
  await underWrites(async (database, writers) => {
    await database.complete();
    const [first, second, behind] = database.members.map(({ id }) => id);
    if (first === undefined || second === undefined || behind === undefined) throw new Error('three members');
    await end(database, behind);
    await writers.goOn();
    // The position is recorded every second.
    const { position } = await database.lease();
    await until(
      () => 'the cluster has noted how far it is',
      async () => (await database.lease()).position !== position,
    );
    await writers[Symbol.asyncDispose]();
    await Promise.all([end(database, first), end(database, second)]);
    for (const id of [first, second]) await rm(join(database.folder, id), { recursive: true });
    for (const { id } of database.members) database.start(id);
    await until(
      () => `${behind} says what is missing: ${database.told()}`,
      async () => /writes are missing/.test((await database.stateOf(behind))?.problem ?? ''),
    );
    assert.equal((await database.lease()).primary, null);
    const before = await database.lease();
    assert.equal((await database.store.change(before, { wanted: behind })).isDone, true);
    const { primary } = await database.healthy();
    assert.equal(primary, behind);
    assert.notEqual(
      await clusterOf(database),
      position?.split(':')[0],
      'another history, so nothing is mixed',
    );
  }, CLUSTER);
});

/** Kills the agent, and with it its server. */
async function end(database: ReplicatedDatabase, id: string): Promise<void> {
  const agent = database.agents.get(id);
  agent?.kill('SIGKILL');
  await agent?.ended;
}

test('the lost-write check catches a cluster that bootstraps from arbitrary data', async (t) => {
  await underWrites(
    async (database, writers) => {
      await database.complete();
      const { primary } = await database.healthy();
      // This member misses everything that is written from now on.
      database.killServer(database.members.find(({ id }) => id !== primary)?.id ?? '');
      await writers.goOn();
      for (const { id } of database.members) database.killServer(id);
      await writers.goOn();
      const found = await contradictionsIn(database, writers.writes);
      t.diagnostic(`${found.length} findings`);
      assert.notDeepEqual(found, []);
    },
    { ...CLUSTER, variant: BROKEN },
  );
});

for (const part of ['machine', 'agent'])
  test(`a writer that was replaced while its ${part} was frozen never claims to be the primary again, even without the lease`, () =>
    keepsWrites(async (database, writers) => {
      await database.complete();
      const { epoch, primary } = await database.healthy();
      const { id, agentPort } = database.members.find((member) => member.id === primary) ?? assert.fail();
      const agent = database.agents.get(id)?.pid ?? assert.fail();
      const frozen = part === 'agent' ? [agent] : [database.serverOf(id), agent];
      for (const pid of frozen) process.kill(pid, 'SIGSTOP');
      await database.reachLease([id], false);
      await database.changed(epoch);
      await writers.goOn();
      for (const pid of frozen) process.kill(pid, 'SIGCONT');
      for (let asked = 0; asked < 1_000; asked += 1)
        assert.equal(
          await (await fetch(`http://127.0.0.1:${agentPort}/primary`)).text(),
          'no',
          `question ${asked}`,
        );
      await database.reachLease([id], true);
    }, CLUSTER));

test('a replaced writer that does not become read-only is killed, and rejoins', () =>
  keepsWrites(async (database) => {
    await database.complete();
    const { epoch, primary } = await database.healthy();
    const id = primary ?? assert.fail();
    const holder = await createConnection(connectionOptions(database.url(id, 'holdfast-migrator')));
    holder.on('error', () => undefined);
    await holder.query('CREATE TABLE held (id INT PRIMARY KEY)');
    await holder.query('LOCK TABLES held WRITE');
    const agent = database.agents.get(id)?.pid ?? assert.fail();
    process.kill(agent, 'SIGSTOP');
    await database.changed(epoch);
    process.kill(agent, 'SIGCONT');
    await until(
      () => `its server is ended\n${database.told()}`,
      async () => database.told().includes('it does not become read-only'),
    );
    await database.complete();
  }, CLUSTER));
