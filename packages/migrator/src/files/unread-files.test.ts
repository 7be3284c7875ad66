import assert from 'node:assert/strict';
import { mkdir, mkdtempDisposable, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { readMigrations } from './source.ts';

/** Returns the migrations of a folder with these files, and with a link that leads back to it. */
async function read(...files: readonly string[]): Promise<string[]> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-migrations-'));
  for (const path of files.map((file) => join(folder.path, file))) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, 'SELECT 1;');
  }
  await symlink('.', join(folder.path, 'self'));
  return (await readMigrations(folder.path)).files.map(({ file }) => file);
}

test("Flyway's files are read from all subfolders, in the order of their versions", async () => {
  const files = ['z/V1__a.sql', 'V2__b.sql', 'a/b/V10__c.sql', 'views/R__v.sql'];
  assert.deepEqual(await read(...files, '.drafts/V3__d.sql'), files);
  await assert.rejects(read('V1__a.sql', 'old/V1__a.sql'), /has version 1/);
});

test('what clearly is no migration stops nothing', async () => {
  assert.deepEqual(await read('README.md', '.gitkeep', 'docs/1-schema.png'), []);
  const helpers = ['Dockerfile', 'embed.go', 'atlas.sum', 'V1__changelog.sql~', 'CHANGELOG.md'];
  assert.deepEqual(await read('V1__changelog.sql', ...helpers), ['V1__changelog.sql']);
});

test("another tool's folder is refused with the command that applies it", async () => {
  for (const [command, ...files] of [
    ['npx prisma migrate deploy', '20240101120000_first/migration.sql'],
    ['npx drizzle-kit migrate', '0000_first.sql', 'meta/_journal.json'],
    ['php artisan migrate', '2024_01_01_000000_create_orders_table.php'],
    ['doctrine:migrations:migrate', 'Version20240101120000.php'],
    ['rails db:migrate', '20240101120000_create_orders.rb'],
    ['manage.py migrate', '__init__.py', '0001_initial.py'],
    ['alembic upgrade head', 'env.py', 'versions/1975ea83b712_orders.py'],
    ['knex migrate:latest', '20240101120000_orders.js'],
    ['sequelize-cli db:migrate', '20240101120000-orders.js'],
    ['typeorm migration:run', '1704110400000-Orders.ts'],
    ['liquibase update', 'db.changelog-master.xml'],
    ['dotnet ef database update', '20240101120000_Initial.cs'],
    ['flyway migrate', 'V1__a.sql', 'V2__b.java'],
    ['COMMAND', 'orders.js'],
    ['COMMAND', 'V1__a.sql', 'V2__b.sql.txt'],
  ])
    await assert.rejects(read(...files), new RegExp(`migrations: { run: '.*${command}`));
});

test('no SQL file in a subfolder is skipped', async () => {
  await assert.rejects(read('V1__a.sql', 'seeds/data.sql'), /seeds\/data.sql: a migration is named/);
  await assert.rejects(read('1_a.up.sql', 'later/2_b.up.sql'), /golang-migrate does not read subfolders/);
});
