/** The migrator reads schemas the same way under any `sql_mode` of the server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readSchema } from '../src/schema/fingerprint.ts';
import { readGrants } from '../src/schema/hidden-objects.ts';
import { dumpSchema } from '../src/shadow/schema-dump.ts';
import { testAccounts } from '@holdfast/mariadb-ha/testing/mariadb';
import { lintFolder } from './lint-folder.ts';
import { setOf, sharedServer, withDatabase } from './support.ts';
import { until } from '@holdfast/testing/command';

const server = await sharedServer(testAccounts, ['--sql-mode=ANSI_QUOTES,STRICT_TRANS_TABLES']);
const shadow = { temporary: await lintFolder(), searchPath: process.env['PATH'] ?? '' };

const TABLES = {
  'V1__tables.sql': `CREATE TABLE parent (id INT PRIMARY KEY, day DATE) ENGINE = InnoDB COMMENT 'first';
CREATE TABLE child (id INT PRIMARY KEY, parent INT CHECK (parent > 0), FOREIGN KEY (parent) REFERENCES parent (id));
CREATE TABLE other (id INT PRIMARY KEY);
CREATE SEQUENCE counter;
CREATE VIEW children AS SELECT id FROM child;`,
};

test('a schema, its dump and the grants are the same in every mode', () =>
  withDatabase(server, async ({ run, admin }) => {
    await run(setOf(TABLES));
    const read = async (settings: string): Promise<unknown[]> => {
      await admin.query(`SET ${settings}`);
      return [await readSchema(admin, 'app'), await dumpSchema(admin, 'app'), await readGrants(admin)];
    };
    const plain = await read("sql_mode = ''");
    for (const mode of ['ANSI_QUOTES', 'ANSI', 'ORACLE', 'NO_TABLE_OPTIONS,NO_FIELD_OPTIONS'])
      assert.deepEqual(await read(`sql_mode = '${mode}', sql_quote_show_create = 0`), plain, mode);
  }));

test('a run that renames a parent table and is killed in a later statement continues', () =>
  withDatabase(server, async ({ run, admin, rows }) => {
    await run(setOf(TABLES), { shadow });
    const set = setOf({
      ...TABLES,
      'V2__rename.sql': 'RENAME TABLE parent TO mother;\nALTER TABLE other ADD x INT;',
    });
    await admin.query('START TRANSACTION');
    await admin.query('SELECT * FROM other');
    const killed = assert.rejects(run(set, { shadow }));
    await until('the second statement is killed', async () => {
      const [[id] = []] = await rows(
        "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE '%metadata lock'",
      );
      return id !== undefined && (await admin.query(`KILL ${Number(id)}`).then(() => true));
    });
    await killed;
    await admin.query('COMMIT');
    assert.deepEqual(
      await rows("SELECT state FROM holdfast_migration WHERE version = '2' ORDER BY statement"),
      [['applied'], ['running']],
    );
    await run(set, { shadow });
    assert.deepEqual(await rows('SELECT COUNT(x) FROM other'), [[0]]);
  }));
