/** A large table is not copied unless the file allows it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MigrationFailure } from '../src/migration-failure.ts';
import { migrationStatus } from '../src/migration-status.ts';
import type { MigrationProgress } from '../src/progress.ts';
import { isMariadb11, setOf, sharedServer, withDatabase, type TestDatabase } from './support.ts';

const server = await sharedServer();

/** Everything with more than a page is large here. */
const largeBytes = 20_000;

async function fill({ admin }: TestDatabase): Promise<void> {
  await admin.query(
    'CREATE TABLE large (id INT PRIMARY KEY, n INT NOT NULL DEFAULT 1, pad CHAR(200) NOT NULL)',
  );
  await admin.query("INSERT INTO large (id, pad) SELECT seq, 'x' FROM seq_1_to_2000");
  await admin.query('ANALYZE TABLE large');
  await admin.query('CREATE TABLE small (id INT PRIMARY KEY, n INT NOT NULL)');
}

const copiesOnline = await isMariadb11();
/** No server makes a column AUTO_INCREMENT without blocking writes. */
const BLOCKS = 'MODIFY n BIGINT NOT NULL, MODIFY id INT AUTO_INCREMENT';
const copies = `ALTER TABLE large ${BLOCKS};`;

for (const [name, sql] of [
  ['a change that only a copy can make', copies],
  ['one that asks for a copy', 'ALTER TABLE large ADD a INT, ALGORITHM = COPY, LOCK = SHARED;'],
  ['one that comes after a setting of its file', `SET alter_algorithm = 'COPY';\n${copies}`],
] as const) {
  test(`${name} is refused before anything is done`, () =>
    withDatabase(server, async (database) => {
      await fill(database);
      const { run, rows, url } = database;
      const before = await rows('SHOW CREATE TABLE large');
      const set = setOf({ 'V1__copy.sql': sql });
      await assert.rejects(run(set, { largeBytes }), (error: unknown) => {
        assert.ok(error instanceof MigrationFailure);
        assert.match(error.message, /large would be copied, about \d+ rows, 1 MB.*allow copies-table REASON/);
        return true;
      });
      assert.deepEqual(await rows('SHOW CREATE TABLE large'), before);
      assert.equal((await migrationStatus({ url, set })).state, 'failed');
      const allowed = sql.replace('ALTER', '-- holdfast: allow copies-table at night\nALTER');
      await run(setOf({ 'V1__copy.sql': allowed }), { largeBytes });
    }));
}

for (const option of ['', ', ALGORITHM = COPY'])
  test(`a copy that need not block writes runs where the server can make it online${option}`, () =>
    withDatabase(server, async (database) => {
      await fill(database);
      const set = setOf({ 'V1__copy.sql': `ALTER TABLE large MODIFY n BIGINT NOT NULL${option}; -- wider` });
      const run = database.run(set, { largeBytes });
      await (copiesOnline ? run : assert.rejects(run, /large would be copied/));
      const changed = await database.rows("SHOW COLUMNS FROM large WHERE Type LIKE 'bigint%'");
      assert.equal(changed.length, copiesOnline ? 1 : 0);
    }));

test('what needs no copy, or alters a small table, is done', () =>
  withDatabase(server, async (database) => {
    await fill(database);
    const { run, rows } = database;
    const set = setOf({
      'V1__ways.sql': `ALTER TABLE large ADD a INT NOT NULL DEFAULT 1;
CREATE INDEX by_n ON large (n);
ALTER TABLE large FORCE;
DROP INDEX by_n ON large;
CREATE FULLTEXT INDEX by_pad ON large (pad);
ALTER TABLE small MODIFY n BIGINT NOT NULL;
SELECT @@alter_algorithm INTO @way;
CREATE TABLE way SELECT @way AS way;`,
    });
    await run(set, { largeBytes });
    assert.deepEqual(await rows('SELECT way FROM way'), [['DEFAULT']]);
  }));

test('a large table is recognized under the name that an earlier statement gave it, and after SET STATEMENT', () =>
  withDatabase(server, async (database) => {
    await fill(database);
    const { run, rows } = database;
    for (const [file, sql] of Object.entries({
      'V1__rename.sql': `RENAME TABLE large TO larger;\nALTER TABLE larger ${BLOCKS};`,
      'V1__set.sql': `SET STATEMENT max_statement_time = 0 FOR ALTER TABLE larger ${BLOCKS};`,
      'V1__setting.sql': `SET STATEMENT alter_algorithm = 'COPY' FOR ALTER TABLE larger ${BLOCKS};`,
    })) {
      await assert.rejects(run(setOf({ [file]: sql }), { largeBytes }), /larger would be copied/);
      await database.admin.query('DROP TABLE IF EXISTS holdfast_migration');
      assert.deepEqual(await rows("SHOW COLUMNS FROM larger WHERE Field = 'n' AND Type LIKE 'int%'"), [
        ['n', 'int(11)', 'NO', '', '1', ''],
      ]);
    }
  }));

test('changing many rows of a large table gives a warning, unless the file allows it', () =>
  withDatabase(server, async (database) => {
    await fill(database);
    const set = setOf({
      'V1__data.sql': `UPDATE large SET n = n + 1;
UPDATE large SET n = 1 WHERE id = 5;
INSERT INTO small SELECT id, n FROM large;
-- holdfast: allow locks-rows nobody is awake
DELETE FROM large WHERE n > 0;`,
    });
    const notes: string[] = [];
    const progress = (event: MigrationProgress): void => {
      if (event.kind === 'note') notes.push(event.text);
    };
    await database.run(set, { progress, largeBytes });
    // There is a second note, because the database has tables but no history.
    const reported = notes.flatMap(
      (text) => /^\S+: .* about \d+ rows of large, 1 MB, .* backfill/.exec(text) ?? [],
    );
    assert.deepEqual(
      reported.map((text) => text.slice(0, 14)),
      ['V1__data.sql:1', 'V1__data.sql:3'],
    );
  }));
