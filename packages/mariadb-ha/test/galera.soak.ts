/**
 * Tests a Galera cluster that lacks its latest writes, or whose writer was replaced. As a control for power-cut.soak.ts, the check for
 * lost writes must catch members that bootstrap from arbitrary data.
 */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { endAgent } from './by-topology.ts';
import { contradictionsIn } from './kept-writes.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { keepsWritesThrough, underWrites, type WorkUnderWrites } from './under-writes.ts';
import { until } from '@holdfast/testing/command';

const CLUSTER = { isGalera: true } as const;
const BROKEN = fileURLToPath(new URL('variants/any-data.ts', import.meta.url));

const clusterOf = async (database: ReplicatedDatabase): Promise<string | undefined> =>
  (await database.lease()).position?.split(':')[0];

test('a cluster that lacks its latest writes waits until the operator chooses a server', async () => {
  await underWrites(async (database, writers) => {
    await database.complete();
    const [first, second, behind] = database.members.map(({ id }) => id);
    if (first === undefined || second === undefined || behind === undefined) throw new Error('three members');
    await endAgent(database, behind, 'SIGKILL');
    await writers.goOn();
    // The position is recorded every second.
    const { position } = await database.lease();
    await until(
      'the cluster has noted how far it is',
      async () => (await database.lease()).position !== position,
    );
    await writers[Symbol.asyncDispose]();
    await Promise.all([endAgent(database, first, 'SIGKILL'), endAgent(database, second, 'SIGKILL')]);
    for (const id of [first, second]) await rm(join(database.folder, id), { recursive: true });
    for (const { id } of database.members) database.start(id);
    await until(
      () => `${behind} says what is missing: ${database.logs()}`,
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

/** The writer never claims to be the primary again, even without the lease. */
const replacedWhileFrozen =
  (part: 'machine' | 'agent'): WorkUnderWrites =>
  async (database, writers) => {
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
    // Stepping down can cost it its server, which together with the next fault would cost the quorum.
    await until(
      () => `it has stepped down\n${database.logs()}`,
      async () => (await database.stateOf(id))?.role === 'replica',
    );
  };

test('a writer is replaced', (t) =>
  keepsWritesThrough(
    t,
    {
      'it does not become read-only, is killed, and rejoins': async (database) => {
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
          () => `its server is ended\n${database.logs()}`,
          async () => database.logs().includes('it does not become read-only'),
        );
        await database.complete();
      },

      'its machine was frozen, and it does not claim the role again': replacedWhileFrozen('machine'),

      'its agent was frozen, and it does not claim the role again': replacedWhileFrozen('agent'),
    },
    CLUSTER,
  ));
