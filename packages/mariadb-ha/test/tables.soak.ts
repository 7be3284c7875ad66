/**
 * Tests non-InnoDB tables on several real servers. Existing ones cause no re-clone and lose no row, and new ones are
 * refused.
 */
import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { runMigrations } from '@holdfast/migrator';
import type { MigrationSet } from '@holdfast/migrator/files';
import { comparisonStatus } from '../src/verify/comparison-record.ts';
import { setOf } from '@holdfast/migrator/testing/support';
import { changed, endAgent } from './by-topology.ts';
import { connected } from './connected.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { until } from '@holdfast/testing/command';

const ADMIN = 'holdfast';

async function started(count: number, isGalera = false): Promise<ReplicatedDatabase> {
  const database = await ReplicatedDatabase.create(count, isGalera ? { isGalera } : {});
  for (const { id } of database.members) database.start(id);
  await database.complete();
  return database;
}

async function primaryOf(database: ReplicatedDatabase): Promise<string> {
  return (await database.healthy()).primary ?? '';
}

/** @returns the rows of the last statement */
async function at(
  database: ReplicatedDatabase,
  id: string,
  statements: readonly string[],
  user?: string,
): Promise<unknown> {
  const connection = await connected(database, id, user);
  try {
    let rows: unknown;
    for (const sql of statements) [rows] = await connection.query({ sql, rowsAsArray: true });
    return rows;
  } finally {
    connection.destroy();
  }
}

async function write(database: ReplicatedDatabase, ...statements: readonly string[]): Promise<void> {
  await at(database, await primaryOf(database), statements);
}

/** Creates a table on each server, as one that comes from a single server or from an earlier release. */
async function createdEarlier(database: ReplicatedDatabase, sql: string): Promise<void> {
  const local = `SET SESSION ${database.topology === 'galera' ? 'wsrep_on' : 'sql_log_bin'} = 0, enforce_storage_engine = NULL`;
  for (const { id } of database.members) await at(database, id, [local, sql], ADMIN);
}

async function untilCompared(database: ReplicatedDatabase, state: string): Promise<void> {
  await until(
    () => `the comparison says ${state}\n${database.logs()}`,
    async () => comparisonStatus(await database.lease())?.state === state,
  );
}

async function everywhere(database: ReplicatedDatabase, sql: string, expected: unknown): Promise<void> {
  let found: unknown[] = [];
  await until(
    () => `all servers answer ${sql} alike: ${JSON.stringify(found)}\n${database.logs()}`,
    async () => {
      found = await Promise.all(database.members.map(({ id }) => at(database, id, [sql]).catch(String)));
      return found.every((rows) => isDeepStrictEqual(rows, expected));
    },
  );
}

async function warned(database: ReplicatedDatabase, pattern: RegExp): Promise<void> {
  await until(
    () => `the primary's warnings match ${pattern}\n${database.logs()}`,
    async () => pattern.test((await database.stateOf(await primaryOf(database)))?.warnings?.join('\n') ?? ''),
  );
}

async function migrate(database: ReplicatedDatabase, set: MigrationSet): Promise<void> {
  await runMigrations({
    url: database.url(await primaryOf(database), 'holdfast-migrator'),
    set,
    shadow: { temporary: tmpdir(), searchPath: process.env['PATH'] ?? '' },
    signal: new AbortController().signal,
    progress: () => undefined,
  });
}

async function restartServer(database: ReplicatedDatabase, id: string): Promise<void> {
  const before = (await database.stateOf(id))?.life;
  database.killServer(id);
  await until(
    () => `${id} runs again\n${database.logs()}`,
    async () => ![undefined, before].includes((await database.stateOf(id))?.life),
  );
  await database.complete();
}

/** A primary that is killed with an unacknowledged write to a MEMORY table can't roll it back, so that clone is expected. */
function clones(database: ReplicatedDatabase): string[] {
  const lines = database.logs().match(/^.*its data needs a re-clone.*$/gm) ?? [];
  return lines.filter((line) => !line.includes('Cannot truncate the binary log'));
}

test('a MEMORY table keeps its rows and stops no replica at restarts, switchovers and failovers, and its conversion leaves the same rows everywhere', async () => {
  await using database = await started(3);
  const first = {
    'V1__tables.sql': `CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY);
CREATE TABLE visits (page INT PRIMARY KEY, hits INT);`,
  };
  await migrate(database, setOf(first));
  await everywhere(database, 'SELECT * FROM visits', []);
  await createdEarlier(database, 'ALTER TABLE visits ENGINE=MEMORY');
  await warned(database, /ALTER TABLE `visits` ENGINE=InnoDB/);
  let hits = 0;
  const visit = async (): Promise<void> => {
    const count = 'INSERT INTO visits VALUES (1, 1) ON DUPLICATE KEY UPDATE hits = hits + 1';
    await write(database, 'INSERT INTO orders () VALUES ()', count);
    hits += 1;
    // This is also the first read on a restarted replica, which would log a TRUNCATE.
    await everywhere(database, 'SELECT (SELECT COUNT(*) FROM orders), hits FROM visits', [[hits, hits]]);
  };
  await visit();
  const primary = await primaryOf(database);
  for (const { id } of database.members.filter((member) => member.id !== primary)) {
    await restartServer(database, id);
    await visit();
  }
  const { epoch, standby } = await database.healthy();
  await database.want(standby?.id ?? '');
  await database.changed(epoch);
  await database.complete();
  await visit();
  await restartServer(database, await primaryOf(database));
  await visit();
  await restartServer(database, (await database.healthy()).standby?.id ?? '');
  await migrate(database, setOf({ ...first, 'V2__fix.sql': 'ALTER TABLE visits ENGINE=InnoDB;' }));
  await everywhere(database, 'SELECT * FROM visits', [[1, hits]]);
  await warned(database, /^$/);
  assert.deepEqual(clones(database), [], database.logs());
});

test('a table without transactions is compared after a crash, and a replica that differs is repaired', async () => {
  await using database = await started(3);
  await migrate(
    database,
    setOf({
      'V1__other.sql':
        '-- holdfast: allow unsafe-engine a cache\nCREATE TABLE other (id INT PRIMARY KEY) ENGINE=MyISAM ROW_FORMAT=FIXED;',
    }),
  );
  await createdEarlier(database, 'CREATE TABLE hits (n INT) ENGINE=MyISAM');
  await write(database, 'INSERT INTO hits VALUES (1)');
  await everywhere(database, 'SELECT n FROM hits', [[1]]);
  await untilCompared(database, 'equal');
  // A replica that crashes between a write and its position applies the write again.
  const { id = '' } = (await database.healthy()).standby ?? {};
  await at(
    database,
    id,
    ['SET SESSION sql_log_bin = 0', 'INSERT INTO hits VALUES (1)', 'FLUSH TABLES'],
    ADMIN,
  );
  await restartServer(database, id);
  await everywhere(database, 'SELECT n FROM hits', [[1]]);
  await untilCompared(database, 'equal');
  await everywhere(database, "SELECT ENGINE FROM information_schema.TABLES WHERE TABLE_NAME = 'other'", [
    ['InnoDB'],
  ]);
});

test('Galera refuses new tables of other engines, runs a history that converts one, and converts an existing one with its rows', async () => {
  await using database = await started(3, true);
  const history = {
    'V1__early.sql': 'CREATE TABLE early (id INT PRIMARY KEY) ENGINE=MyISAM;\nINSERT INTO early VALUES (1);',
    'V2__more.sql':
      'CREATE TEMPORARY TABLE work (n INT) ENGINE=MEMORY;\nALTER TABLE early ADD n INT DEFAULT 2;',
  };
  await assert.rejects(migrate(database, setOf(history)), /ALTER TABLE `early` ENGINE=InnoDB/);
  const fixed = { ...history, 'V5__fix.sql': 'ALTER TABLE early ENGINE=InnoDB;' };
  await migrate(database, setOf(fixed));
  await everywhere(database, 'SELECT * FROM early', [[1, 2]]);

  for (const engine of ['MyISAM', 'Aria', 'MEMORY', 'CSV']) {
    await assert.rejects(
      write(database, `CREATE TABLE own (id INT NOT NULL) ENGINE=${engine}`),
      /ENFORCE_STORAGE_ENGINE|Galera/,
    );
  }
  await write(
    database,
    'CREATE TABLE parts (id INT PRIMARY KEY, n INT) PARTITION BY HASH (id) PARTITIONS 2',
    'ALTER TABLE parts ADD m INT',
    'ALTER TABLE parts ADD PARTITION PARTITIONS 1',
    'CREATE INDEX by_n ON parts (n)',
    'CREATE TRIGGER filled BEFORE INSERT ON parts FOR EACH ROW SET NEW.n = 1',
    'CREATE VIEW seen AS SELECT * FROM parts',
    'CREATE SEQUENCE numbers NOCACHE',
    'CREATE TABLE alike LIKE parts',
    'TRUNCATE TABLE parts',
    'OPTIMIZE TABLE early',
    'CREATE TABLE keyless (n INT)',
    'INSERT INTO keyless VALUES (1)',
  );

  // An older release did not refuse this table.
  await createdEarlier(database, 'CREATE TABLE old (id INT AUTO_INCREMENT PRIMARY KEY) ENGINE=MyISAM');
  await write(database, 'INSERT INTO old () VALUES (), ()');
  await restartServer(database, (await database.healthy()).standby?.id ?? '');
  await untilCompared(database, 'differs');
  await warned(database, /`old` uses the MyISAM engine.*\n.*`keyless` has no primary key/);
  await migrate(database, setOf({ ...fixed, 'V6__fix.sql': 'ALTER TABLE old ENGINE=InnoDB;' }));
  await write(database, 'UPDATE old SET id = 3 WHERE id = 2');
  await everywhere(database, 'SELECT * FROM old', [[1], [3]]);
  await untilCompared(database, 'equal');
  assert.deepEqual(clones(database), [], database.logs());
});

test('replicas do not become a Galera cluster until their tables are fixed', async () => {
  await using database = await started(3);
  await write(database, 'CREATE TABLE visits (n INT NOT NULL)');
  database.topology = 'galera';
  for (const { id } of database.members) {
    await database.healthy();
    await endAgent(database, id, 'SIGTERM');
    database.start(id);
  }
  await warned(database, /can't change to galera.*\n.*ALTER TABLE `visits` ADD PRIMARY KEY/);
  assert.equal((await database.lease()).topology, 'replication');
  await write(database, 'ALTER TABLE visits ADD PRIMARY KEY (n)');
  await changed(database, 'galera');
});
