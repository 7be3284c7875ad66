/** What is merely slow is not treated as dead, and `status` says what is slow. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { failoverReadiness } from '../src/cluster/failover-readiness.ts';
import { endAgent } from './by-topology.ts';
import { connected, isAnybody } from './connected.ts';
import { rolesOf, standbyIsDonor } from './roles.ts';
import { keepsWrites, keepsWritesThrough, underWrites } from './under-writes.ts';
import { until } from '@holdfast/testing/command';
import { redundant, spoilVolume, whileDown } from './volumes.ts';

for (const [topology, differences] of [
  ['replication', {}],
  ['galera', { isGalera: true }],
] as const)
  test(`a switchover on ${topology} waits for a long write while other writes continue`, () =>
    keepsWrites(async (database, writers) => {
      await redundant(database);
      // A pending comparison would hold the switchover first, and the lease would name that instead.
      await standbyIsDonor(database);
      const { primary, standby, epoch } = await database.healthy();
      const batch = await connected(database, primary ?? '');
      const admin = await connected(database, primary ?? '', 'holdfast');
      const write = batch.query('INSERT INTO written SELECT -1 - SLEEP(12)');
      await until('the write is long', async () =>
        /"Time":[2-9],"State":"User sleep"/.test(JSON.stringify((await admin.query('SHOW PROCESSLIST'))[0])),
      );
      await database.want(standby?.id ?? '');
      await until(
        () => `the lease says why it waits: ${database.logs()}`,
        async () => /a long write is running/.test((await database.lease()).obstacle ?? ''),
      );
      await writers.goOn();
      assert.ok(await isAnybody(admin, 'User sleep'), 'other writes were acknowledged during it');
      await write;
      assert.equal((await database.changed(epoch)).primary, standby?.id);
      assert.doesNotMatch(database.logs(), /(?:ends|kills|stops) its server/);
    }, differences));

test('a primary that hangs is not killed while no standby could replace it', () =>
  underWrites(async (database, writers) => {
    await redundant(database);
    const { primary, epoch } = await database.healthy();
    const replicas = database.members.map(({ id }) => id).filter((id) => id !== primary);
    const pid = database.serverOf(primary ?? '');
    process.kill(pid, 'SIGSTOP');
    await Promise.all(replicas.map((id) => endAgent(database, id, 'SIGKILL')));
    const { renewals } = await database.lease();
    await until(
      () => `the lease is renewed far beyond the limit for a hang: ${database.logs()}`,
      async () => (await database.lease()).renewals > renewals + 8,
    );
    process.kill(pid, 'SIGCONT');
    for (const id of replicas) database.start(id);
    await writers.goOn();
    assert.deepEqual([database.serverOf(primary ?? ''), (await database.healthy()).epoch], [pid, epoch]);
  }));

test('a primary without a standby keeps its connections while the lease is unreachable', () =>
  underWrites(async (database) => {
    await redundant(database);
    const { primary } = await database.healthy();
    for (const { id } of database.members) if (id !== primary) await endAgent(database, id, 'SIGKILL');
    await until('there is no standby', async () => (await database.lease()).standby === null);
    await database.reachLease([primary ?? ''], false);
    const { agentPort } = database.members.find(({ id }) => id === primary) ?? assert.fail();
    // That is several times the term of the lease.
    for (const since = performance.now(); performance.now() - since < 5_000;)
      assert.equal((await fetch(`http://127.0.0.1:${agentPort}/primary`)).status, 200);
  }));

test('the timeout grows when failovers follow each other, and status says so', () =>
  keepsWrites(async (database) => {
    for (let n = 0; n < 2; n += 1) {
      await redundant(database);
      const { primary, epoch } = await database.healthy();
      const pids = [
        database.serverOf(primary ?? ''),
        database.agents.get(primary ?? '')?.pid ?? assert.fail(),
      ];
      for (const pid of pids) process.kill(pid, 'SIGSTOP');
      await database.changed(epoch).finally(() => pids.forEach((pid) => process.kill(pid, 'SIGCONT')));
    }
    assert.match(
      failoverReadiness('replication', await database.healthy()).sentence,
      /grown from 2 s to \d+ s, because 2 failovers/,
    );
  }));

test('slow replicas', (t) =>
  keepsWritesThrough(t, {
    'a standby that is busy with one transaction is reported as behind, and a failover as slow': async (
      database,
    ) => {
      const { standby, third } = await rolesOf(database);
      const holder = await connected(database, standby);
      await holder.query('LOCK TABLES written READ');
      // On a busy host a longer timeout alone makes a failover slow, so the reason must be the lag.
      await until(
        () => `a failover would be slow: ${database.logs()}`,
        async () =>
          /would be slow.*The standby is \d+ s behind/.test(
            failoverReadiness('replication', await database.lease()).sentence,
          ),
      );
      // The replica polls the standby at its own pace, and may learn of the lag after the primary.
      await until(
        () => `its replica is behind with it: ${database.logs()}`,
        async () => ((await database.stateOf(third))?.behind ?? 0) >= 5,
      );
      holder.destroy();
    },

    'a clone continues through a failover': async (database) => {
      const { primary, third } = await rolesOf(database);
      const { epoch } = await database.lease();
      await standbyIsDonor(database);
      await whileDown(database, [third], () => spoilVolume(database, third, 'empty'));
      const agent = database.agents.get(third) ?? assert.fail();
      // The agent logs the clone before the donor has accepted it, and a donor may refuse during a failover.
      await until(
        () => `the clone's first files have arrived: ${database.logs()}`,
        () => globSync('data.unfinished-*/*', { cwd: join(database.folder, third) }).length > 0,
      );
      database.killServer(primary ?? '');
      await database.changed(epoch);
      await redundant(database);
      assert.equal(agent.output().match(/clones the data of/g)?.length, 1, database.logs());
    },
  }));

test('a replica whose fresh clone fails in the same way is not cloned again', () =>
  underWrites(async (database, writers) => {
    await writers[Symbol.asyncDispose]();
    const { primary, third } = await rolesOf(database);
    const migrator = await connected(database, primary ?? '');
    for (const row of [-1, -2]) {
      await migrator.query('INSERT INTO written VALUES (?)', [row]);
      await redundant(database);
      const replica = await connected(database, third, 'holdfast');
      await replica.query('SET STATEMENT sql_log_bin = 0 FOR DELETE FROM app.written WHERE id = ?', [row]);
      replica.destroy();
      await migrator.query('DELETE FROM written WHERE id = ?', [row]);
    }
    await until(
      () => `it says that it has stopped cloning: ${database.logs()}`,
      async () => /not cloned again/.test((await database.stateOf(third))?.problem ?? ''),
    );
    assert.equal(database.logs().match(/its data needs a re-clone/g)?.length, 1);
    migrator.destroy();
  }));
