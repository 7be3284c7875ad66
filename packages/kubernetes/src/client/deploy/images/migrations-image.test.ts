import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { asDeployed } from '../as-deployed.ts';
import { withMigrationsImages } from '../built-images.ts';
import { bundleOf } from '../bundle.ts';
import type { ClusterFile } from '../cluster-file.ts';
import { migrationsForImages } from '../migration-files.ts';
import { migrationsImage } from './migrations-image.ts';

const TABLE = 'CREATE TABLE a (id INT);\n';
const LARGE = { 'V1__a.sql': `${'-- A comment.\n'.repeat(70_000)}${TABLE}` };

async function folderWith(
  files: Record<string, string>,
  keys: object = {},
): Promise<ClusterFile & AsyncDisposable> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-migrations-image-'));
  await mkdir(join(folder, 'migrations'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, 'migrations', name), text);
  const spec: ClusterFile['spec'] = {
    name: 'shop',
    services: { web: { image: 'web' } },
    database: { topology: 'single' },
    migrations: { path: './migrations', ...keys },
  };
  return {
    app: appFromData(spec),
    spec,
    folder,
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true }),
  };
}

test('only migrations that do not fit a ConfigMap, and have no image, get one', async () => {
  const needsImage = async (...content: Parameters<typeof folderWith>): Promise<boolean> => {
    await using file = await folderWith(...content);
    return (await migrationsForImages(file)).length > 0;
  };
  assert.equal(await needsImage({ 'V1__a.sql': TABLE }), false);
  assert.equal(await needsImage(LARGE, { image: 'own' }), false);
  assert.equal(await needsImage(LARGE), true);
  assert.equal(await needsImage({ 'V1__a b.sql': TABLE }), true);
});

test('the App gets the image in place of a ConfigMap', async () => {
  await using file = await folderWith(LARGE);
  await assert.rejects(bundleOf(file, 'shop'), /deploy --registry REGISTRY builds it/);
  const { spec, files } = await bundleOf(
    withMigrationsImages(file, [{ additional: undefined }], () => 'built'),
    'shop',
  );
  assert.deepEqual([spec['migrations'], files], [{ path: './migrations', image: 'built' }, []]);
  assert.deepEqual((await bundleOf(await asDeployed(file, spec), 'shop')).spec, spec);
});

test("the image has files that anyone may read, and neither Flyway's password nor other files", async (t) => {
  const umask = process.umask(0o077);
  t.after(() => process.umask(umask));
  const settings = 'flyway.password=secret\nflyway.placeholders.site=x\n';
  await using file = await folderWith({ ...LARGE, 'flyway.conf': settings, '.env': 'A=secret' });
  let folder = '';
  await migrationsImage(
    'shop',
    (await migrationsForImages(file))[0]?.contents ?? {},
    'linux/amd64',
    {},
  ).withInput(async ({ context }) => {
    folder = join(context, 'migrations');
    assert.deepEqual((await readdir(folder)).toSorted(), ['V1__a.sql', 'flyway.conf']);
    assert.equal(await readFile(join(folder, 'flyway.conf'), 'utf8'), 'flyway.placeholders.site=x\n');
    for (const name of ['.', 'V1__a.sql']) assert.ok((await stat(join(folder, name))).mode & 0o004);
  });
  assert.ok(folder !== '' && !existsSync(folder));
});

test('the tag follows the names, the contents and the platform, and not the order', () => {
  const a = Buffer.from('a');
  const b = Buffer.from('b');
  const tag = (files: Record<string, Buffer>, platform = 'linux/amd64'): string =>
    migrationsImage('shop', files, platform, {}).tag;
  assert.equal(tag({ a, b }), tag({ b, a }));
  assert.equal(new Set([tag({ a }), tag({ a: b }), tag({ b: a }), tag({ a }, 'linux/arm64')]).size, 4);
});

test('a placeholder that looks like a password gets into no image', () => {
  const files = { 'flyway.conf': Buffer.from('flyway.placeholders.admin_password=5eCret\n') };
  assert.throws(() => migrationsImage('shop', files, 'linux/amd64', {}), /seems to have a password/);
});
