/**
 * Injects realistic faults, one at a time, under writes. After each, writes must resume by themselves, and every server
 * must have every acknowledged write.
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { sequenceOf } from '../src/replication/gtid.ts';
import type { DatabaseLease } from '../src/cluster/lease.ts';
import { begin, deafenReplicas, endAgent } from './by-topology.ts';
import { connected, isAnybody } from './connected.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { SmallDisk } from './small-disk.ts';
import { keepsWrites, keepsWritesThrough, type WorkUnderWrites } from './under-writes.ts';
import { until } from '@holdfast/testing/command';
import type { Writers } from './writers.ts';

/** Longer than the lease lasts without a renewal, in ms. */
const LONG = 5_000;
/** The standby's backlog. It is more than a replica may lag to become the standby. */
const MUCH = 1_200;

function others(database: ReplicatedDatabase, { primary }: DatabaseLease): string[] {
  return database.members.map(({ id }) => id).filter((id) => id !== primary);
}

/** Waits until a member's server replicates and has applied everything that it received. */
async function follows(database: ReplicatedDatabase, id: string): Promise<void> {
  await until(
    () => `${id} follows: ${database.logs()}`,
    async () => {
      const { role, applies } = (await database.stateOf(id)) ?? {};
      return role === 'replica' && applies === true;
    },
  );
}

const onSmallDisk =
  (who: 'primary' | 'standby'): WorkUnderWrites =>
  async (database, writers) => {
    const lease = await database.healthy();
    const id = (who === 'primary' ? lease.primary : lease.standby?.id) ?? '';
    await endAgent(database, id, 'SIGKILL');
    await fillDiskOf(id, who, { database, writers });
    database.start(id);
  };

async function isBehind(database: ReplicatedDatabase, id: string, primary: string): Promise<boolean> {
  const own = await database.stateOf(id);
  const all = await database.stateOf(primary);
  return sequenceOf(all?.gtid) - sequenceOf(own?.gtid) > MUCH;
}

async function fillDiskOf(
  id: string,
  who: 'primary' | 'standby',
  { database, writers }: { readonly database: ReplicatedDatabase; readonly writers: Writers },
): Promise<void> {
  await using disk = await SmallDisk.at(join(database.folder, id));
  database.start(id);
  await follows(database, id);
  if (who === 'primary') {
    await database.healthy();
    await database.want(id);
    await until(
      () => `${id} is the primary again: ${database.logs()}`,
      async () => {
        const { primary, state } = await database.lease();
        return primary === id && state === 'active';
      },
    );
  } else await database.healthy();
  await writers.goOn();
  const before = await database.healthy();
  await disk.fill();
  await until(
    () => `${id} has given way: ${database.logs()}`,
    async () => {
      const { primary, standby } = await database.lease();
      if (who === 'primary') return primary !== id;
      return before.standby?.id === id ? standby?.id !== id : isBehind(database, id, primary ?? '');
    },
  );
  await writers.goOn();
  await disk.free();
  await follows(database, id);
  await endAgent(database, id, 'SIGKILL');
}

test('the disk of the primary is full', () => keepsWrites(onSmallDisk('primary')));
test('the disk of a replica is full', () => keepsWrites(onSmallDisk('standby')));

test('clones', (t) =>
  keepsWritesThrough(t, {
    'a clone taken while no replica is connected causes no write to be acknowledged': async (
      database,
      writers,
    ) => {
      await database.complete();
      const lease = await database.healthy();
      const replicas = others(database, lease);
      await Promise.all(replicas.map((id) => endAgent(database, id, 'SIGKILL')));
      await until(
        () => `nobody is named: ${database.logs()}`,
        async () => (await database.lease()).standby === null,
      );
      const [id = '', last = ''] = replicas;
      await rm(join(database.folder, id), { recursive: true });
      const { acknowledged } = writers;
      const clients = await Promise.all(
        [1, 2, 3, 4, 5, 6].map(() => connected(database, lease.primary ?? '')),
      );
      let answered = 0;
      for (const [index, client] of clients.entries())
        client.query('INSERT INTO written VALUES (?)', [-1 - index]).then(
          () => (answered += 1),
          () => undefined,
        );
      database.start(id);
      await until(
        () => `${id} has its copy: ${database.logs()}`,
        () => existsSync(join(database.folder, id, 'data')),
      );
      assert.deepEqual([answered, writers.acknowledged], [0, acknowledged]);
      for (const client of clients) client.destroy();
      database.start(last);
    },

    'the standby dies while the only other server is cloning, and the primary stays': async (database) => {
      await database.complete();
      const lease = await database.healthy();
      const standby = lease.standby?.id ?? '';
      const third = others(database, lease).find((id) => id !== standby) ?? '';
      await endAgent(database, third, 'SIGKILL');
      await rm(join(database.folder, third), { recursive: true });
      database.start(third);
      await endAgent(database, standby, 'SIGKILL');
      await follows(database, third);
      assert.equal((await database.healthy()).epoch, lease.epoch, database.logs());
      database.start(standby);
    },

    'a clone is interrupted at either end': async (database) => {
      const lease = await database.healthy();
      const [id = ''] = others(database, lease);
      const folder = join(database.folder, id);
      const copies = (): string[] =>
        existsSync(folder) ? readdirSync(folder).filter((name) => name.includes('unfinished')) : [];
      const begun = (): Promise<void> =>
        until(
          () => `a copy begins: ${database.logs()}`,
          () => copies().some((name) => readdirSync(join(folder, name)).length > 0),
        );
      await endAgent(database, id, 'SIGKILL');
      await rm(folder, { recursive: true });
      database.start(id);
      await begun();
      await endAgent(database, id, 'SIGKILL');
      database.start(id);
      await begun();
      const { primary } = await database.lease();
      database.killServer(primary ?? '');
      await follows(database, id);
      await until(
        () => `nothing is left of copies: ${copies().join()}`,
        () => copies().length === 0,
      );
    },
  }));

test('the primary dies with an unacknowledged schema change, and comes back', async () => {
  await using database = await ReplicatedDatabase.create();
  await begin(database);
  await database.complete();
  const lease = await database.healthy();
  const primary = lease.primary ?? '';
  const admin = await connected(database, primary, 'holdfast');
  const migrator = await connected(database, primary);
  const answer = async (sql: string): Promise<string> => JSON.stringify((await admin.query(sql))[0]);
  for (let id = 1; id <= 20; id += 1) await migrator.query('INSERT INTO written VALUES (?)', [id]);
  // Only one write gets into the log behind one that waits. A heartbeat on a new connection must not take that place.
  await admin.query(
    "SET STATEMENT sql_log_bin = 0 FOR ALTER USER 'holdfast-heartbeat'@'127.0.0.1' ACCOUNT LOCK",
  );
  const resume = await deafenReplicas(database);
  await until('a heartbeat waits', async () => (await answer('SHOW PROCESSLIST')).includes('semi-sync ACK'));
  const before = await answer('SELECT @@gtid_binlog_pos');
  migrator.query('CREATE TABLE late (id INT)').catch(() => undefined);
  await until(
    'the change is in the log behind it',
    async () => (await answer('SELECT @@gtid_binlog_pos')) !== before,
  );
  await endAgent(database, primary, 'SIGKILL');
  resume();
  await database.changed(lease.epoch);
  database.start(primary);
  await follows(database, primary);
  assert.match(database.logs(), /can't roll back/);
});

test('failovers and switchovers', (t) =>
  keepsWritesThrough(t, {
    'the lease is unreachable for the primary, and then for everybody': async (database, writers) => {
      const { epoch, primary } = await database.healthy();
      for (const ids of [[primary ?? ''], database.members.map(({ id }) => id)]) {
        await database.reachLease(ids, false);
        await writers.goOnFor(2 * LONG);
        await database.reachLease(ids, true);
        await writers.goOn();
        assert.equal(
          (await database.healthy()).epoch,
          epoch,
          'that alone is no reason to change the primary',
        );
      }
    },

    'the primary dies while the standby has a large backlog': async (database, writers) => {
      const lease = await database.healthy();
      const standby = await connected(database, lease.standby?.id ?? '', 'holdfast');
      // The agent would end the holder of any other lock.
      for (const stage of ['START', 'BLOCK_COMMIT']) await standby.query(`BACKUP STAGE ${stage}`);
      await until(
        () => `the standby is far behind: ${database.logs()}`,
        () => isBehind(database, lease.standby?.id ?? '', lease.primary ?? ''),
      );
      database.killServer(lease.primary ?? '');
      // The line is logged once a second. By the fifth, the former primary could have resumed by itself.
      await until(
        () => `the standby waits for what it has received: ${database.logs()}`,
        () => database.logs().split('applies its relay log').length > 5,
      );
      standby.destroy();
      await writers.goOn();
    },

    'long reads, open transactions and idle connections do not delay a switchover': async (database) => {
      const lease = await database.healthy();
      const [idle, unfinished, long] = await Promise.all(
        [1, 2, 3].map(() => connected(database, lease.primary ?? '', 'holdfast-service-app')),
      );
      if (idle === undefined || unfinished === undefined || long === undefined)
        throw new Error('no connections');
      await unfinished.query('START TRANSACTION');
      await unfinished.query('INSERT INTO written VALUES (-1)');
      let isReading = true;
      const ended = (): boolean => (isReading = false);
      void long.query('SELECT SLEEP(600)').then(ended, ended);
      const { epoch, standby } = lease;
      await database.want(standby?.id ?? '');
      await database.changed(epoch);
      await until('the idle connection is closed', () =>
        idle.query('SELECT 1').then(
          () => false,
          () => true,
        ),
      );
      await assert.rejects(unfinished.query('COMMIT'));
      assert.ok(isReading, 'the read goes on, on the former primary');
      long.destroy();
      const next = await connected(database, (await database.healthy()).primary ?? '');
      const [rows] = await next.query('SELECT id FROM written WHERE id < 0');
      assert.deepEqual(rows, []);
      next.destroy();
    },

    'a session that waits for a position on a replica does not keep it from following the next primary':
      async (database, writers) => {
        const lease = await database.healthy();
        const id = others(database, lease).find((other) => other !== lease.standby?.id) ?? '';
        const waiting = await connected(database, id);
        const admin = await connected(database, id, 'holdfast');
        void waiting.query("SELECT MASTER_GTID_WAIT('0-1-1000000000')").catch(() => undefined);
        await until('the session waits', () => isAnybody(admin, 'Waiting in MASTER_GTID_WAIT'));
        database.killServer(lease.primary ?? '');
        await database.changed(lease.epoch);
        await writers.goOn();
        await database.complete();
        assert.ok(await isAnybody(admin, 'Waiting in MASTER_GTID_WAIT'));
        for (const connection of [waiting, admin]) connection.destroy();
      },

    'the next primary dies during its promotion': async (database, writers) => {
      const lease = await database.healthy();
      database.killServer(lease.primary ?? '');
      await until('somebody takes over', async () => (await database.lease()).epoch > lease.epoch);
      database.killServer((await database.lease()).primary ?? '');
      await writers.goOn();
    },

    'the primary dies in the middle of a switchover': async (database, writers) => {
      for (const pause of [0, 20, 60, 150, 400]) {
        const lease = await database.healthy();
        const [wanted = ''] = others(database, lease).toReversed();
        await database.want(wanted);
        await delay(pause);
        database.killServer(lease.primary ?? '');
        await writers.goOn();
      }
    },
  }));
