import assert from 'node:assert/strict';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { formerDefaults, needsUpgrade } from './upgrade-data.ts';

test('data is upgraded if its installer, last upgrade or donor was of an older series, or an upgrade is unfinished', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-upgrade-'));
  const data = folder.path;
  assert.equal(needsUpgrade(data, '10.11.19'), true);
  await writeFile(
    join(data, 'xtrabackup_info'),
    'tool_version = 11.8.3-MariaDB\nserver_version = 10.11.2-MariaDB\n',
  );
  assert.deepEqual([needsUpgrade(data, '10.11.19'), needsUpgrade(data, '11.4.5')], [false, true]);
  await writeFile(join(data, 'mariadb_upgrade_info'), '11.4.5-MariaDB');
  assert.deepEqual([needsUpgrade(data, '11.4.9'), needsUpgrade(data, '11.8.3')], [false, true]);
  await writeFile(join(data, 'upgrade-unfinished'), '');
  assert.equal(needsUpgrade(data, '11.4.9'), true);
});

test('only data of an older series keeps its default collations and isolation', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-upgrade-'));
  await mkdir(join(folder.path, 'mysql'));
  const lineFor = async (collation: string, version: string): Promise<string> => {
    await writeFile(join(folder.path, 'mysql', 'db.opt'), `default-collation=${collation}\n`);
    return formerDefaults(folder.path, version);
  };
  assert.match(await lineFor('utf8mb4_general_ci', '11.8.3'), /collations = ""\n.*snapshot-isolation = OFF/);
  assert.equal(await lineFor('utf8mb4_uca1400_ai_ci', '11.8.3'), '');
  assert.equal(await lineFor('utf8mb4_general_ci', '10.11.19'), '');
});
