import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { migrationFilesMap, readMigrationFiles, unreferenced } from './migration-files.ts';

const shop = { namespace: 'shop', name: 'shop' };

async function read(files: Readonly<Record<string, string | Buffer>>): Promise<Record<string, string>> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-migration-files-'));
  try {
    for (const [name, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, name)), { recursive: true });
      await writeFile(join(folder, name), text);
    }
    return await readMigrationFiles(folder);
  } finally {
    await rm(folder, { recursive: true });
  }
}

const table = 'CREATE TABLE a (id INT);\n';

test('the migration files are sent unchanged, and no other files', async () => {
  assert.deepEqual(await read({ 'V1__a.sql': table, 'README.md': 'x' }), { 'V1__a.sql': table });
});

test('a file in UTF-16 is sent as the same text', async () => {
  const text = "\uFEFFSELECT 'ä';\r\n";
  for (const content of [text, Buffer.from(text, 'utf16le')])
    assert.deepEqual(await read({ 'V1__a.sql': content }), { 'V1__a.sql': text });
});

test('files in subfolders are sent too', async () => {
  assert.deepEqual(await read({ '2025/q1/V1__a.sql': table }), { 'V1__a.sql': table });
});

test('only the placeholder settings of a flyway.conf are sent', async () => {
  const settings = 'flyway.password=secret\nflyway.placeholders.site=x\n';
  const data = await read({ 'V1__a.sql': table, 'flyway.conf': settings });
  assert.deepEqual(data, { 'V1__a.sql': table, 'flyway.conf': 'flyway.placeholders.site=x\n' });
});

test('a flyway.conf without values is sent when it makes a text a placeholder', async () => {
  const conf = { 'flyway.conf': 'flyway.password=secret\n' };
  assert.equal((await read({ 'V1__a.sql': "SELECT '${site}';", ...conf }))['flyway.conf'], '\n');
  assert.deepEqual(await read({ 'V1__a.sql': table, ...conf }), { 'V1__a.sql': table });
});

test('invalid migrations are refused before anything is sent', async () => {
  await assert.rejects(read({ 'V1__a.sql': 'CREATE TABLE "' }), UserError);
});

test('a name that is not a valid ConfigMap key is refused', async () => {
  await assert.rejects(read({ 'V1__a b.sql': table }), /V1__a b\.sql .*letters, digits/s);
});

test('migrations that are too large for a ConfigMap need an image', async () => {
  const long = `INSERT INTO a VALUES ('${'x'.repeat(900_000)}');\n`;
  await assert.rejects(read({ 'V1__a.sql': table, 'V2__b.sql': long }), /need an image/);
});

test('the same content has the same name, in whatever order it was read', () => {
  const name = (data: Record<string, string>): string => migrationFilesMap(shop, data).metadata.name;
  assert.equal(name({ a: '1', b: '2' }), name({ b: '2', a: '1' }));
  assert.notEqual(name({ a: '1', b: '2' }), name({ a: '1', b: '3' }));
  assert.match(name({ a: '1' }), /^shop-migrations-[0-9a-f]{16}$/);
});

test('unreferenced files can be deleted', () => {
  assert.deepEqual(unreferenced(['m-1', 'm-2', 'm-3'], ['{"configMap":"m-1"}', '["m-3"]']), ['m-2']);
});
