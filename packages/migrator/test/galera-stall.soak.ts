/**
 * On Galera a schema change that is not instant blocks writes on all nodes. This test checks that
 * `migrate lint` predicts it and that a run refuses it unless the file allows it.
 */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { lintMigrations } from '../src/lint/lint-migrations.ts';
import { runMigrations } from '../src/run/run.ts';
import { startGalera, type GaleraCluster } from './galera.ts';
import { lintFolder } from './lint-folder.ts';
import { leaveAlone, setOf } from './support.ts';

const signal = new AbortController().signal;
let cluster: GaleraCluster;
const temporary = await lintFolder();
/** The administrator on either node. */
let first: Connection;
let second: Connection;
before(async () => {
  cluster = await startGalera(2);
  const [one = '', other = ''] = cluster.adminUrls;
  first = await createConnection(connectionOptions(one));
  second = await createConnection(connectionOptions(other));
  await second.query('SET wsrep_sync_wait = 15');
  await first.query(
    'CREATE TABLE big (id INT PRIMARY KEY, n INT NOT NULL DEFAULT 1, name CHAR(200) NOT NULL)',
  );
  await first.query("INSERT INTO big (id, name) SELECT seq, CONCAT(MD5(seq), 'x') FROM seq_1_to_150000");
  await first.query('ANALYZE TABLE big');
  await leaveAlone(first);
  // Waits until this node has all of it.
  await second.query('SELECT COUNT(*) FROM big');
});
after(async () => {
  first.destroy();
  second.destroy();
  await cluster[Symbol.asyncDispose]();
});

const shadow = (): { temporary: string; searchPath: string } => ({
  temporary,
  searchPath: process.env['PATH'] ?? '',
});

function run(sql: string): Promise<unknown> {
  const set = setOf({
    'V1__change.sql': `-- holdfast: allow changes-others the test made the table\n${sql}`,
  });
  return runMigrations({
    url: cluster.urls[0] ?? '',
    set,
    signal,
    progress: () => undefined,
    shadow: shadow(),
  });
}

async function definitions(): Promise<string[]> {
  const shown = [];
  for (const node of [first, second]) {
    const [rows] = await node.query<RowDataPacket[]>('SHOW CREATE TABLE big');
    shown.push(String(rows[0]?.['Create Table']));
  }
  return shown;
}

test('lint predicts it as an error, which the file may allow', async () => {
  const lint = async (sql: string): Promise<string[]> => {
    const set = setOf({ 'V1__change.sql': sql });
    const { findings } = await lintMigrations({
      set,
      url: cluster.urls[0] ?? '',
      shadow: shadow(),
      signal,
    });
    return findings.map(({ severity, rule, message }) => `${severity} ${rule} ${message}`);
  };
  const [found = '', ...others] = await lint('ALTER TABLE big FORCE, ADD INDEX (name);');
  assert.match(found, /^error stalls-cluster every write of the cluster waits .* big has about \d{6} rows/);
  assert.deepEqual(others, []);
  assert.match((await lint('CREATE INDEX by_n ON big (n);')).join(), /^error stalls-cluster [^,]*,[^,]*$/);
  assert.deepEqual(await lint('ALTER TABLE big ADD COLUMN street INT;'), []);
});

for (const sql of ['ALTER TABLE big MODIFY n BIGINT NOT NULL;', 'CREATE INDEX by_n ON big (n);']) {
  test(`a run refuses it on all nodes unless it is allowed: ${sql}`, async () => {
    const before = await definitions();
    await assert.rejects(run(sql), /every write of the cluster would block .* allow stalls-cluster REASON/);
    assert.deepEqual(await definitions(), before);
    await run(`-- holdfast: allow stalls-cluster nobody is awake\n${sql}`);
    const [one, other] = await definitions();
    assert.notEqual(one, before[0]);
    assert.equal(one, other);
    await first.query('DROP TABLE holdfast_migration');
  });
}

test('an instant change needs no directive', async () => {
  await run('ALTER TABLE big ADD COLUMN country INT;');
  assert.match((await definitions()).join(), /`country`[^]*`country`/);
  const [rows] = await first.query<RowDataPacket[]>('SELECT is_single FROM holdfast_migration');
  assert.deepEqual(
    rows.map((row) => Number(row['is_single'])),
    [1],
  );
});
