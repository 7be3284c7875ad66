/** `doctor` finds upgrade steps in the files of a stopped application. `e2e/machine/operations/upgrade.soak.ts` has the running ones. */
import assert from 'node:assert/strict';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Finding } from '@holdfast/client';
import { AppFolder } from './app-folder.ts';

const SHOP = 'name: shop\nservices: { web: { run: node web.js } }\ndatabase: { topology: single }\n';

async function stepsOf(app: AppFolder): Promise<{ code: number | null; steps: string }> {
  const { code, stdout } = await app.run(['doctor', '--json']);
  const findings = (JSON.parse(stdout) as Finding[]).filter(({ check }) => check === 'upgrade');
  return { code, steps: findings.map(({ found, remedy }) => `${found}: ${remedy}`).join('\n') };
}

const NONE = { code: 0, steps: '' };

test('doctor fails while the installed MariaDB is newer than the data, until the file names it', async () => {
  await using app = await AppFolder.create(SHOP);
  assert.deepEqual(await stepsOf(app), NONE);
  await app.write('.holdfast/database/mariadb-version', '10.6.1\n');
  const { code, steps } = await stepsOf(app);
  assert.equal(code, 1);
  const [, key] = /the data of 10\.6: .*database\.(upgradeTo: ".+")$/.exec(steps) ?? assert.fail(steps);
  await app.edit('topology: single', `topology: single, ${key}`);
  assert.deepEqual(await stepsOf(app), NONE);
});

test('doctor names a state folder from before 0.3.0', async () => {
  await using app = await AppFolder.create(SHOP);
  await app.write('.holdfast/version.json', '{ "version": 1 }');
  assert.match((await stepsOf(app)).steps, /^\.holdfast has the format from before 0\.3\.0/);
  await app.write('.holdfast/version.json', '{ "version": 2 }');
  assert.deepEqual(await stepsOf(app), NONE);
});

test("doctor names a unit that starts a clone's own Node, and its advice corrects the unit", async () => {
  await using config = await mkdtempDisposable(join(tmpdir(), 'holdfast-config-'));
  await using app = await AppFolder.create(SHOP.replace(/^database.*/m, ''), {
    env: { XDG_CONFIG_HOME: config.path },
  });
  await app.must('install-service', '--user');
  assert.deepEqual(await stepsOf(app), NONE);
  const unit = join(config.path, 'systemd/user/holdfast-shop.service');
  const text = await readFile(unit, 'utf8');
  await writeFile(
    unit,
    text.replace(`:"${process.execPath}"`, ':"/opt/holdfast/node_modules/node/bin/node"'),
  );
  const { steps } = await stepsOf(app);
  const [, advice = ''] = /node_modules\/node.*: holdfast (.+)$/.exec(steps) ?? assert.fail(steps);
  await app.must(...advice.split(' '));
  assert.deepEqual(await stepsOf(app), NONE);
});
