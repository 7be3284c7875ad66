/** Volumes and leases that come back empty, older, foreign or corrupt, with real servers under writes. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { DatabaseLease } from '../../src/database/cluster/lease.ts';
import { soak } from '../support/soak.ts';
import { endAgent } from './by-topology.ts';
import { connected } from './connected.ts';
import { assertKept, contradictionsIn } from './kept-writes.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { underWrites } from './under-writes.ts';
import { until } from './command.ts';
import {
  prepareForeign,
  redundant,
  spoilLease,
  spoilVolume,
  takeSnapshot,
  VOLUME_FAULTS,
  whileDown,
} from './volumes.ts';

const ALL = ['db-1', 'db-2', 'db-3'];
const BELIEVING = fileURLToPath(new URL('variants/believing-agent.ts', import.meta.url));
const TOPOLOGIES = [
  ['replication', {}],
  ['galera', { isGalera: true }],
] as const;

async function rolesOf(
  database: ReplicatedDatabase,
): Promise<{ primary: string; standby: string; third: string }> {
  await redundant(database);
  const lease = await database.healthy();
  const [primary, standby] = [lease.primary ?? '', lease.standby?.id ?? ''];
  return { primary, standby, third: ALL.find((id) => id !== primary && id !== standby) ?? '' };
}

async function blocked(database: ReplicatedDatabase, why: RegExp): Promise<DatabaseLease> {
  await until(
    () => `the members stop and ask: ${database.logs()}`,
    async () => why.test((await database.lease()).blocked ?? ''),
  );
  return database.lease();
}

test('no acknowledged write is lost when all members crash and the volume of the primary comes back empty', () =>
  underWrites(async (database, writers) => {
    const first = await rolesOf(database);
    await whileDown(database, ALL, () => spoilVolume(database, first.primary, 'empty'));
    await writers.goOn();
    await writers[Symbol.asyncDispose]();
    assert.deepEqual(await contradictionsIn(database, writers.writes), []);
  }));

soak('with two lost volumes the members stop until the third is named', () =>
  underWrites(async (database, writers) => {
    await writers[Symbol.asyncDispose]();
    const { primary, standby, third } = await rolesOf(database);
    await whileDown(database, [primary, standby], async () => {
      for (const id of [primary, standby]) await spoilVolume(database, id, 'empty');
    });
    const { blocked: text, state } = await blocked(database, new RegExp(`${third}: 0-\\d-\\d+`));
    assert.match(text ?? '', new RegExp(`${primary}: empty.*switchover --to`));
    assert.notEqual(state, 'active');
    const files = await readdir(join(database.folder, primary));
    assert.deepEqual(files, ['compared-tables.json', 'lock'], 'nothing is initialised');
    await database.want(third);
    await assertKept(database, writers.writes);
  }),
);

soak('the checker catches members that trust an older volume', () =>
  underWrites(
    async (database, writers) => {
      await redundant(database);
      await whileDown(database, ALL, () => Promise.all(ALL.map((id) => takeSnapshot(database, id))));
      await writers.goOn();
      const { standby } = await rolesOf(database);
      await writers.goOn();
      await writers[Symbol.asyncDispose]();
      const lease = await database.lease();
      await whileDown(database, ALL, () => spoilVolume(database, standby, 'older'));
      // The others would stop it once they see that it lacks their writes.
      for (const id of ALL) if (id !== standby) await endAgent(database, id, 'SIGKILL');
      await database.changed(lease.epoch);
      assert.notDeepEqual(await contradictionsIn(database, writers.writes), []);
    },
    { variant: BELIEVING },
  ),
);

for (const [topology, differences] of TOPOLOGIES) {
  soak(`${topology} recovers from each bad volume of the primary when the standby crashes with it`, () =>
    underWrites(async (database, writers) => {
      await prepareForeign(database);
      await redundant(database);
      for (const id of ALL) {
        await whileDown(database, [id], () => takeSnapshot(database, id));
        await redundant(database);
      }
      for (const fault of VOLUME_FAULTS) {
        const { primary, standby } = await rolesOf(database);
        await whileDown(database, [primary, standby], () => spoilVolume(database, primary, fault));
        await writers.goOn();
      }
      await writers[Symbol.asyncDispose]();
      await assertKept(database, writers.writes);
    }, differences),
  );

  soak(`${topology} survives a lost, older or corrupt lease, and stops when a volume is lost with it`, () =>
    underWrites(async (database, writers) => {
      const { standby } = await rolesOf(database);
      await whileDown(database, ALL, () => takeSnapshot(database, 'lease'));
      await writers.goOn();
      await database.want(standby);
      for (const fault of ['empty', 'older', 'corrupt'] as const)
        for (const crashed of [[], ALL]) {
          await redundant(database);
          await whileDown(database, crashed, () => spoilLease(database, fault));
          await writers.goOn();
        }
      await writers[Symbol.asyncDispose]();
      await redundant(database);
      await whileDown(database, ALL, () =>
        Promise.all([spoilLease(database, 'empty'), spoilVolume(database, 'db-1', 'empty')]),
      );
      await blocked(database, /db-1: empty; db-2: \S+\d; db-3: \S+\d/);
      await database.want('db-2');
      await assertKept(database, writers.writes);
    }, differences),
  );

  soak(`${topology} re-clones a member whose volume is emptied while its server runs`, () =>
    underWrites(async (database, writers) => {
      for (const role of ['standby', 'primary'] as const) {
        const id = (await rolesOf(database))[role];
        await spoilVolume(database, id, 'empty');
        await until(
          () => `${id} has data again: ${database.logs()}`,
          () => existsSync(join(database.folder, id, 'data', 'ibdata1')),
        );
        await writers.goOn();
      }
      await writers[Symbol.asyncDispose]();
      await assertKept(database, writers.writes);
    }, differences),
  );

  soak(`${topology} keeps the data that each clone has replaced`, () =>
    underWrites(async (database) => {
      await prepareForeign(database);
      const { third } = await rolesOf(database);
      for (const fault of ['foreign', 'corrupt'] as const) {
        await whileDown(database, [third], () => spoilVolume(database, third, fault));
        await redundant(database);
      }
      const kept = (await readdir(join(database.folder, third))).filter((name) => name.startsWith('data.'));
      assert.deepEqual(kept.toSorted(), ['data.replaced', 'data.replaced-2']);
    }, differences),
  );
}

soak('a replica with acknowledged writes that the primary lacks stops the database and keeps its data', () =>
  underWrites(async (database, writers) => {
    await redundant(database);
    await whileDown(database, ALL, () =>
      Promise.all([...ALL, 'lease'].map((id) => takeSnapshot(database, id))),
    );
    const { primary, standby } = await database.lease();
    const restored = [primary ?? '', standby?.id ?? ''];
    const intact = ALL.find((id) => !restored.includes(id)) ?? '';
    await writers.goOnFor(3_000);
    await writers[Symbol.asyncDispose]();
    await redundant(database);
    await endAgent(database, intact, 'SIGKILL');
    // Two volumes and the lease agree with each other, so nothing can detect that they are outdated.
    await whileDown(database, restored, async () => {
      for (const id of restored) await spoilVolume(database, id, 'older');
      await spoilLease(database, 'older');
    });
    await until(
      () => `the restored members serve: ${database.logs()}`,
      async () => (await database.stateOf(primary ?? ''))?.role === 'primary',
    );
    // The primary uses all of the replica's GTIDs again.
    const migrator = await connected(database, primary ?? '');
    for (let id = 1; id <= writers.writes.length + 100; id += 1)
      await migrator.query('INSERT INTO written VALUES (?)', [-id]);
    migrator.destroy();
    database.start(intact);
    await blocked(database, /a replica has acknowledged writes that the primary lacks/);
    await database.want(intact);
    await assertKept(database, writers.writes);
  }),
);

soak('a standby replays a statement of 40 MB from its relay log when the volume of the primary is lost', () =>
  underWrites(async (database, writers) => {
    await writers[Symbol.asyncDispose]();
    const { primary, standby } = await rolesOf(database);
    const [migrator, holder] = [await connected(database, primary), await connected(database, standby)];
    await migrator.query('CREATE TABLE large (id INT PRIMARY KEY, text MEDIUMTEXT)');
    await redundant(database);
    await holder.query('LOCK TABLES large READ');
    await migrator.query("INSERT INTO large SELECT seq, REPEAT('x', 1000000) FROM seq_1_to_40");
    const { epoch } = await database.lease();
    await whileDown(database, [primary, standby], () => spoilVolume(database, primary, 'empty'));
    const next = await connected(database, (await database.changed(epoch)).primary ?? '');
    assert.deepEqual((await next.query({ sql: 'SELECT COUNT(*) FROM large', rowsAsArray: true }))[0], [[40]]);
    for (const connection of [migrator, holder, next]) connection.destroy();
  }),
);

soak('a standby whose host has lost power does not stand in for a primary whose volume is lost', () =>
  underWrites(async (database) => {
    const { primary, standby } = await rolesOf(database);
    await whileDown(database, ALL, async () => {
      await spoilVolume(database, primary, 'empty');
      await writeFile(join(database.folder, standby, 'relay-boot-id'), 'an earlier boot');
    });
    await blocked(database, new RegExp(`${standby}: \\S+, relay log incomplete`));
  }),
);

soak('a transaction that is split over two relay logs is not replayed in part', () =>
  underWrites(async (database, writers) => {
    await writers[Symbol.asyncDispose]();
    const { primary, standby } = await rolesOf(database);
    const [migrator, holder] = [
      await connected(database, primary),
      await connected(database, standby, 'holdfast'),
    ];
    await holder.query('SET GLOBAL max_relay_log_size = 4096');
    await holder.query('LOCK TABLES app.written READ');
    await migrator.query('INSERT INTO written SELECT -CAST(seq AS SIGNED) FROM seq_1_to_20000');
    await whileDown(database, ALL, async () => undefined);
    for (const connection of [migrator, holder]) connection.destroy();
    await redundant(database);
    const again = await connected(database, standby);
    const sql = 'SELECT COUNT(*) FROM written WHERE id < 0';
    assert.deepEqual((await again.query({ sql, rowsAsArray: true }))[0], [[20_000]]);
    again.destroy();
    assert.match(database.logs(), /split over two relay logs/);
  }),
);
