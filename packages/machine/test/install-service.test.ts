/**
 * `holdfast install-service`. systemd's own parser checks the unit. These tests start and restart the unit's command
 * themselves, and systemd.soak.ts has a real systemd.
 */
import assert from 'node:assert/strict';
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { splitWords } from '@holdfast/init/testing';
import { callAll } from './running-app.ts';
import { AppFolder } from './app-folder.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { copyOfProgram } from '@holdfast/testing/released';
import { services } from '@holdfast/testing/services';
import { soak } from '@holdfast/testing/soak';

const FILE = `name: shop
services:
  counter: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 }, env: { GREETING: { from: SHOP_SECRET } } }
`;
const UNIT = 'holdfast-shop.service';

/** Returns systemd's own description of the unit, after checking that it has no complaint. */
function verify(path: string, scope: '--system' | '--user', runtime: string): string {
  const run = (level: string): string => {
    const env = { PATH: process.env['PATH'], XDG_RUNTIME_DIR: runtime, SYSTEMD_LOG_LEVEL: level };
    const { status, stdout, stderr } = spawnSync('systemd-analyze', ['verify', scope, '--man=no', path], {
      env,
      encoding: 'utf8',
    });
    assert.equal(status, 0, stderr);
    return stdout + stderr;
  };
  assert.doesNotMatch(run('info'), /holdfast/);
  return run('debug');
}

test('systemd accepts both kinds of unit, and reads an awkward path unchanged', async () => {
  await using app = await AppFolder.create(FILE, {
    name: 'my 100%h ${HOME} "shop"',
    env: { SHOP_SECRET: 'hunter2', TZ: 'a %n b' },
  });
  const path = join(app.path, '..', UNIT);
  for (const scope of ['--system', '--user'] as const) {
    const { stdout } = await app.must('install-service', '--print', ...(scope === '--user' ? [scope] : []));
    assert.doesNotMatch(stdout, /hunter2/);
    await writeFile(path, stdout);
    const dump = verify(path, scope, app.path);
    const [, command = ''] = /Command Line: (.*)/.exec(dump) ?? [];
    assert.equal(splitWords(command).at(-1), join(app.path, 'holdfast.yaml'));
    assert.ok(dump.includes('Environment: TZ=a %n b\n'));
    assert.equal(dump.includes(`RequiresMountsFor: ${app.path} `), scope === '--system');
  }
  assert.ok(!existsSync(app.state.root), 'printing changes nothing');
});

soak('it refuses a missing value, and the unit of another folder', async () => {
  await using first = await AppFolder.create(FILE);
  const env = { XDG_CONFIG_HOME: join(first.path, 'config'), SHOP_SECRET: 'a' };
  await using second = await AppFolder.create(FILE, { env });
  await using third = await AppFolder.create(FILE, { env });
  await using lacking = await AppFolder.create(FILE, { env: { XDG_CONFIG_HOME: env.XDG_CONFIG_HOME } });
  assert.match((await lacking.run(['install-service', '--user'])).stderr, /SHOP_SECRET is not set/);
  await second.must('install-service', '--user');
  await second.must('install-service', '--user');
  const { code, stderr } = await third.run(['install-service', '--user']);
  assert.deepEqual([code, stderr.includes('was not written for')], [2, true], stderr);
});

/** Starts a unit's command with only the unit's environment. */
function startUnit(text: string): ChildProcess {
  const values = (key: string): string[] =>
    [...text.matchAll(new RegExp(`^${key}=:?(.*)$`, 'gm'))].flatMap(([, line = '']) => splitWords(line));
  const [program = '', ...args] = values('ExecStart');
  const env = Object.fromEntries(
    values('Environment').map((pair) => pair.split(/=(.*)/).slice(0, 2) as [string, string]),
  );
  return spawn(program, args, { env, cwd: '/', stdio: ['ignore', 'ignore', 'inherit'] });
}

soak(
  "the unit's controller gets the saved values, is upgraded by up, and stops everything on SIGTERM",
  async () => {
    await using installation = await copyOfProgram();
    await using config = await AppFolder.create(FILE);
    const env = { XDG_CONFIG_HOME: config.path, SHOP_SECRET: 'first' };
    await using app = await AppFolder.create(FILE, { env, program: installation.program });
    const greeting = async (): Promise<unknown> =>
      (await callAll(await app.routerPort(), ['ann'])).get('ann')?.greeting;
    const untilReady = (): Promise<void> =>
      eventually('it is ready', async () => (await app.status().catch(() => undefined))?.state === 'ready');
    assert.match(
      (await app.must('install-service', '--user')).stdout,
      /SHOP_SECRET[^]*systemctl --user enable --now/,
    );
    assert.equal((await stat(join(app.state.root, 'shell.json'))).mode & 0o777, 0o600);
    const text = await readFile(join(config.path, 'systemd/user', UNIT), 'utf8');
    let controller = startUnit(text);
    try {
      await untilReady();
      assert.equal(await greeting(), 'first');
      env.SHOP_SECRET = 'second';
      await app.must('up');
      const before = app.pids();

      await installation.change({ description: 'other code' });
      const upgrade = app.must('up');
      assert.deepEqual(await Promise.race([once(controller, 'exit'), upgrade]), [null, 'SIGKILL']);
      controller = startUnit(text);
      await upgrade;
      assert.deepEqual([app.pids(), app.controllerPid(), await greeting()], [before, undefined, 'second']);

      controller.kill('SIGTERM');
      assert.deepEqual(await once(controller, 'exit'), [0, null]);
      await app.requireEnded();
    } finally {
      controller.kill('SIGKILL');
    }
  },
);
