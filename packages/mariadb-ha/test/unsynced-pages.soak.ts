/**
 * Cuts the power of servers on block devices of their own, which lose what was not synced. Replicas do not flush their commits, and must
 * still end with every acknowledged write. This needs root. HOLDFAST_POWER_CUTS sets how often.
 */
import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { syncFolder } from '@holdfast/base/files';
import { connectionOptions } from '@holdfast/mariadb';
import { OwnDisk } from '@holdfast/testing/own-disk';
import { asMigrator } from './by-topology.ts';
import { until } from '@holdfast/testing/command';
import { assertKept, contradictions, rowsAt } from './kept-writes.ts';
import type { Differences } from './placed.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { ALL } from './roles.ts';
import { PARALLEL, underWrites } from './under-writes.ts';
import { redundant } from './volumes.ts';
import type { Writers } from './writers.ts';

const CUTS = Math.ceil(Number(process.env['HOLDFAST_POWER_CUTS'] ?? 10) * 0.4);
const MEGABYTES = 1_500;
const CLONED = /needs a re-clone/;
const skip = (await OwnDisk.obstacle()) ?? false;

interface Scene {
  readonly database: ReplicatedDatabase;
  readonly writers: Writers;
  /** @param written the files that the kernel happens to have written back in time */
  readonly cut: (ids: readonly string[], written: RegExp, hasRebooted?: boolean) => Promise<void>;
}

async function onDisks(differences: Differences, work: (scene: Scene) => Promise<void>): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const disks = new Map<string, OwnDisk>();
  const folderOf = (id: string) => join(disks.get(id)?.folder ?? '', 'member');
  for (const id of ALL) {
    disks.set(id, resources.use(await OwnDisk.create(MEGABYTES)));
    await mkdir(folderOf(id));
  }
  const onDatabase = async (database: ReplicatedDatabase, writers: Writers) => {
    const cut: Scene['cut'] = async (ids, written, hasRebooted = false) => {
      const agents = ids.flatMap((id) => database.agents.get(id) ?? []);
      for (const id of ids) database.killServer(id);
      for (const agent of agents) agent.kill('SIGKILL');
      await Promise.all(agents.map(({ ended }) => ended));
      for (const id of ids) {
        const data = join(folderOf(id), 'data');
        const names = (await readdir(data)).filter((name) => written.test(name));
        await Promise.all(names.map((name) => syncFolder(join(data, name))));
        disks.get(id)?.cutPower();
        disks.get(id)?.startAgain();
        if (hasRebooted) await changeBootId(join(data, 'holdfast-relaxed.json'));
      }
      for (const id of ids) database.start(id);
      await redundant(database);
      await writers.goOn();
    };
    await database.complete();
    await work({ database, writers, cut });
  };
  await underWrites(onDatabase, { ...differences, folderOf });
}

async function changeBootId(record: string): Promise<void> {
  await writeFile(record, (await readFile(record, 'utf8')).replace('"boot": "', '"boot": "earlier '));
}

async function asAdmin(database: ReplicatedDatabase, id: string, sql: string): Promise<string> {
  const connection = await createConnection(connectionOptions(database.url(id, 'holdfast')));
  try {
    const [rows] = await connection.query<RowDataPacket[]>(`SET STATEMENT sql_log_bin = 0 FOR ${sql}`);
    return String(Object.values(rows[0] ?? {})[0]);
  } finally {
    connection.destroy();
  }
}

/** @returns the members that are not the primary */
async function untilOnlyPrimaryFlushes({ database, writers }: Scene): Promise<string[]> {
  const { primary } = await database.healthy();
  const flushing = async (id: string) =>
    asAdmin(database, id, "SELECT CONCAT(@@innodb_flush_log_at_trx_commit, ' ', @@sync_binlog)");
  assert.equal(await flushing(primary ?? ''), '1 1');
  const others = ALL.filter((id) => id !== primary);
  await until(
    () => `the others are relaxed: ${database.logs()}`,
    async () => (await Promise.all(others.map(flushing))).every((found) => found === '2 10000'),
  );
  await writers.goOnFor(1_500);
  return others;
}

/** The first leaves the binary log ahead of InnoDB, and the second behind it. */
const WRITTEN_BACK = [/^binlog\.\d+$/, /^ib_logfile0$/];

async function cutAllRepeatedly(scene: Scene, onRecovered: () => void): Promise<void> {
  const { database, writers, cut } = scene;
  for (let n = 0; n < CUTS; n += 1) {
    await untilOnlyPrimaryFlushes(scene);
    // Every other cut hits a primary that was relaxed a moment ago.
    if (n % 4 >= 2) {
      const { standby, epoch } = await database.healthy();
      await database.want(standby?.id ?? '');
      await database.changed(epoch);
      await writers.goOn();
    }
    await cut(ALL, WRITTEN_BACK[n % 2] ?? /^$/);
    onRecovered();
  }
  await writers[Symbol.asyncDispose]();
  await assertKept(database, writers.writes);
}

test(`after ${CUTS} power cuts every replica has every write, without a clone`, { skip }, () =>
  onDisks(PARALLEL, async (scene) => {
    let newLogs = 0;
    await cutAllRepeatedly(scene, () => {
      const logs = scene.database.logs();
      newLogs += logs.split('begins a new binary log').length - 1;
      // Only parallel workers can leave a gap.
      assert.doesNotMatch(logs.replaceAll(/.*kept a later one.*/g, ''), CLONED);
    });
    assert.ok(newLogs > 0, 'the cuts have lost pages');
  }),
);

test(`${CUTS} power cuts lose no write on Galera`, { skip }, () =>
  onDisks({ isGalera: true }, (scene) => cutAllRepeatedly(scene, () => undefined)),
);

test('a replica whose position cannot be known is re-cloned', { skip }, () =>
  onDisks(PARALLEL, async (scene) => {
    const { database, writers, cut } = scene;
    const [first = '', second = ''] = await untilOnlyPrimaryFlushes(scene);
    await asAdmin(database, first, 'SET GLOBAL gtid_cleanup_batch_size = 1000000');
    await writers.goOnFor(500);
    const last = Number(await asAdmin(database, first, 'SELECT MAX(seq_no) FROM mysql.gtid_slave_pos'));
    await asAdmin(database, first, `DELETE FROM mysql.gtid_slave_pos WHERE seq_no = ${last - 1}`);
    await cut([first], /^ib_logfile0$/);
    assert.match(database.logs(), /needs a re-clone \(a crash has lost a transaction/);
    await database.complete();
    await untilOnlyPrimaryFlushes(scene);
    // Its agent would record the change within two seconds. Run twice, this statement would add a second index without an error.
    database.agents.get(second)?.kill('SIGSTOP');
    await asMigrator(database, async (migrator) => {
      await migrator.query('ALTER TABLE written ADD INDEX (id)');
    });
    const indexes =
      "SELECT COUNT(DISTINCT index_name) FROM information_schema.statistics WHERE table_name = 'written'";
    await until(
      () => 'the replica has the index',
      async () => (await asAdmin(database, second, indexes)) === '2',
    );
    await cut([second], /^$/, true);
    assert.match(database.logs(), /needs a re-clone \(its host crashed during a schema change/);
    await writers[Symbol.asyncDispose]();
    await assertKept(database, writers.writes);
    assert.equal(await asAdmin(database, second, indexes), '2');
  }),
);

test('the check finds a replica that trusts its binary log', { skip }, () => {
  const variant = fileURLToPath(new URL('variants/trusting-its-log.ts', import.meta.url));
  return onDisks({ variant }, async (scene) => {
    const { database, writers, cut } = scene;
    // InnoDB flushes once a second, so a cut may find nothing to lose.
    for (let left = 8; left > 0; left -= 1) {
      const [replica = ''] = await untilOnlyPrimaryFlushes(scene);
      const before = [...writers.writes];
      await cut([replica], /^(binlog|relay)\.\d+$/);
      const { primary } = await database.healthy();
      const reached = await asAdmin(database, primary ?? '', 'SELECT @@gtid_binlog_pos');
      await asAdmin(database, replica, `SELECT MASTER_GTID_WAIT('${reached}', 60)`);
      if (contradictions(before, await rowsAt(database, replica)).length > 0) return;
    }
    assert.fail('no write was skipped');
  });
});
