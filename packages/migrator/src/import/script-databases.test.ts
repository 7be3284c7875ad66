import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ScriptDatabases } from './script-databases.ts';
import { splitDump } from './split-dump.ts';
import { databasesWithTables, Translator } from './translator.ts';

/** Returns what runs of a script for the database `shop`, and the notes. */
async function translated(sql: string): Promise<string[]> {
  const result: string[] = [];
  const note = (text: string): void => void result.push(text);
  const script = new ScriptDatabases(
    'shop',
    await databasesWithTables(splitDump([sql], 1_000, true), 'shop'),
    note,
  );
  const translator = new Translator({
    database: 'shop',
    schema: 'new',
    script,
    collations: new Set(),
    needsInnodb: false,
    note,
  });
  for await (const statement of splitDump([sql], 1_000, true))
    result.push(translator.translate(statement)?.sql.trim() ?? '');
  return result.filter(Boolean);
}

test("the application's database is taken from among several, and the others are named", async () => {
  assert.deepEqual(await translated('USE demo; CREATE TABLE a (x INT); USE shop; CREATE TABLE b (x INT)'), [
    'Warning: the application has one database, shop, so the tables of demo were left out.',
    'CREATE TABLE b (x INT)',
  ]);
  await assert.rejects(
    translated('CREATE TABLE one.a (x INT); CREATE TABLE two.a (x INT)'),
    /tables in one and two/,
  );
});

test('a script cannot end inside a string, or drop its own tables unnoticed', async () => {
  await assert.rejects(translated("INSERT INTO a VALUES ('cut"), /ends inside this statement/);
  await assert.rejects(
    translated('CREATE TABLE a (x INT); DROP DATABASE shop;'),
    /drops what earlier statements/,
  );
});
