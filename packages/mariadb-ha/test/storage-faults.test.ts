/** Volumes and leases that come back empty, older, foreign or corrupt, with real servers under writes. */
import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { pollUntil } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import { soak } from '@holdfast/testing/soak';
import { endAgent } from './by-topology.ts';
import { connected, isAnybody } from './connected.ts';
import { assertKept, contradictionsIn } from './kept-writes.ts';
import { ALL, blocked, rolesOf, standbyIsDonor } from './roles.ts';
import { PARALLEL, underWrites } from './under-writes.ts';
import { until } from '@holdfast/testing/command';
import { redundant, spoilLease, spoilVolume, takeSnapshot, whileDown } from './volumes.ts';

const BELIEVING = fileURLToPath(new URL('variants/believing-agent.ts', import.meta.url));

async function applied(primary: Connection, replica: Connection): Promise<void> {
  const [[position]] = await primary.query<RowDataPacket[]>('SELECT @@gtid_binlog_pos AS gtid');
  await replica.query('DO MASTER_GTID_WAIT(?, 120)', [position?.['gtid']]);
}

/** Checks one attempt at a starting state that depends on the server's timing. The caller tries again if it is missed. */
async function soon(isSo: () => Promise<boolean>): Promise<boolean> {
  return (await pollUntil(isSo, { interval: 50, timeout: 3_000 })) === true;
}

test('no acknowledged write is lost when all members crash and the volume of the primary comes back empty', () =>
  underWrites(async (database, writers) => {
    const first = await rolesOf(database);
    await whileDown(database, ALL, () => spoilVolume(database, first.primary, 'empty'));
    await writers.goOn();
    await writers[Symbol.asyncDispose]();
    assert.deepEqual(await contradictionsIn(database, writers.writes), []);
  }));

const { PATH = '' } = process.env;
/** mariadb-backup often records too early a position for a busy replica. This one always does, once the file `lags` exists. */
const LAGGING_BACKUP = `#!/bin/sh
[ "$1" = --prepare ] && [ -e "$(dirname "$0")/lags" ] && sed -i 's/-[0-9]*$/-1/' "\${2#*=}"/*_binlog_info
exec '${requireProgram('mariadb-backup', PATH)}' "$@"
`;

soak(
  'a clone of the standby applies no transaction twice, although its recorded position lags',
  async (t) => {
    const programs = await mkdtemp(join(tmpdir(), 'lagging-'));
    t.after(() => rm(programs, { recursive: true }));
    await writeFile(join(programs, 'mariadb-backup'), LAGGING_BACKUP, { mode: 0o755 });
    await underWrites(
      async (database, writers) => {
        const { standby, third } = await rolesOf(database);
        await standbyIsDonor(database);
        await writeFile(join(programs, 'lags'), '');
        await whileDown(database, [third], () => spoilVolume(database, third, 'empty'));
        const log = (): string => database.agents.get(third)?.output() ?? '';
        await until(log, () => log().includes('replication starts at GTID position'));
        assert.match(log(), new RegExp(`clones the data of ${standby}`));
        assert.doesNotMatch(log(), /starts at GTID position '0-\d-1'/);
        await writers[Symbol.asyncDispose]();
        await assertKept(database, writers.writes);
        assert.doesNotMatch(log(), /needs a re-clone/);
        const clone = await connected(database, third, 'holdfast');
        const [[first]] = await clone.query<RowDataPacket[]>(
          "SELECT BINLOG_GTID_POS('binlog.000001', 4) AS position",
        );
        clone.destroy();
        assert.ok(
          log().includes(`starts at GTID position '${first?.['position']}'`),
          'its log begins at its position',
        );
      },
      { env: { PATH: programs + delimiter + PATH } },
    );
  },
);

soak(
  'a clone starts although the standby had prepared a transaction that waited for its turn to commit',
  () =>
    underWrites(async (database, writers) => {
      await writers[Symbol.asyncDispose]();
      const { primary, standby, third } = await rolesOf(database);
      await standbyIsDonor(database);
      const writer = await connected(database, primary, 'holdfast');
      const second = await connected(database, primary);
      const manager = await connected(database, primary);
      const holder = await connected(database, standby, 'holdfast');
      // The application's own prepared transaction must outlive the clone.
      for (const sql of ["XA START 'a'", 'INSERT INTO written VALUES (-9)', "XA END 'a'", "XA PREPARE 'a'"])
        await manager.query(sql);
      await until('a transaction waits for a blocked one of its commit group', async () => {
        await holder.query('ROLLBACK');
        await second.query('DELETE FROM written WHERE id = -2');
        await second.query('INSERT INTO written VALUES (-1)');
        await applied(writer, holder);
        await holder.query('BEGIN');
        await holder.query('SELECT id FROM app.written WHERE id = -1 FOR UPDATE');
        await writer.query('SET GLOBAL binlog_commit_wait_count = 9');
        await Promise.all([
          writer.query('DELETE FROM app.written WHERE id = -1'),
          second.query('INSERT INTO written VALUES (SLEEP(0.02) - 2)'),
        ]);
        await writer.query('SET GLOBAL binlog_commit_wait_count = 0');
        return soon(() => isAnybody(holder, 'Waiting for prior transaction to commit'));
      });
      await whileDown(database, [third], () => spoilVolume(database, third, 'empty'));
      const log = (): string => database.agents.get(third)?.output() ?? '';
      await until(log, () => /MariaDB (answers|exited)/.test(log()));
      await holder.query('ROLLBACK');
      await manager.query("XA COMMIT 'a'");
      for (const connection of [writer, second, manager, holder]) connection.destroy();
      assert.match(log(), new RegExp(`clones the data of ${standby}`));
      await redundant(database);
      assert.doesNotMatch(log(), /MariaDB exited|needs a re-clone/);
      const clone = await connected(database, third);
      const [rows] = await clone.query('SELECT id FROM written WHERE id < 0 ORDER BY id');
      clone.destroy();
      assert.deepEqual(rows, [{ id: -9 }, { id: -2 }]);
    }, PARALLEL),
);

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
    const migrator = await connected(database, primary);
    const holder = await connected(database, standby);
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
    const migrator = await connected(database, primary);
    const holder = await connected(database, standby, 'holdfast');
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

soak('the end of an applied transaction is not replayed when the oldest relay log begins with it', () =>
  underWrites(async (database, writers) => {
    await writers[Symbol.asyncDispose]();
    const { primary, standby } = await rolesOf(database);
    const migrator = await connected(database, primary);
    const admin = await connected(database, standby, 'holdfast');
    const first = async (): Promise<string> => {
      const [events] = await admin.query<RowDataPacket[]>('SHOW RELAYLOG EVENTS LIMIT 12');
      return (
        events.map((event) => String(event['Event_type'])).find((type) => /^(Gtid$|Write_rows)/.test(type)) ??
        ''
      );
    };
    await until('the oldest relay log begins with rows', async () => {
      await admin.query('FLUSH RELAY LOGS');
      await admin.query('SET GLOBAL max_relay_log_size = 8192');
      await migrator.query(`BEGIN NOT ATOMIC START TRANSACTION;
      INSERT INTO written SELECT -1 - CAST(seq AS SIGNED) FROM seq_1_to_2000; INSERT INTO written VALUES (-1); COMMIT; END`);
      await admin.query('SET GLOBAL max_relay_log_size = 1073741824');
      await migrator.query('DELETE FROM written WHERE id < 0');
      await applied(migrator, admin);
      // The server purges the applied relay logs when it moves on to the next one.
      await admin.query('FLUSH RELAY LOGS');
      return soon(async () => (await first()).startsWith('Write_rows'));
    });
    await admin.query('LOCK TABLES app.written READ');
    await migrator.query('INSERT INTO written VALUES (-7)');
    await whileDown(database, ALL, () => spoilVolume(database, primary, 'empty'));
    for (const connection of [migrator, admin]) connection.destroy();
    await redundant(database);
    const again = await connected(database, standby);
    assert.deepEqual((await again.query('SELECT id FROM written WHERE id < 0'))[0], [{ id: -7 }]);
    again.destroy();
  }),
);
