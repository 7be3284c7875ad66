/** A failing service does not affect the others, reports its problem, and starts once it is fixed. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { controlSocket } from '../src/platform/state/state-folder.ts';
import { askAs } from '@holdfast/router/testing/load';
import { AppFolder } from './app-folder.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { quoted, services } from '@holdfast/testing/services';
import { instanceOf, pidChanges, serviceOf, statusWhen } from './running-services.ts';
import { soak } from '@holdfast/testing/soak';

const withService = (run: string, start = '10s'): string => `name: shop
services:
  shop: { run: "${services.counter}", instances: { min: 1 } }
  extra: { run: "${run}", instances: { min: 1 }, health: { start: ${start} } }
routes: { /: shop, /extra: extra }
`;

test('a crash-looping service is reported while the others keep running, and a release that crashes is rolled back', async () => {
  const fixture = (name: string): string =>
    `await import(${JSON.stringify(import.meta.resolve(`../../testing/fixtures/${name}.ts`))});\n`;
  await using app = await AppFolder.create(withService(`${quoted(process.execPath)} extra.mjs`), {
    files: { 'extra.mjs': fixture('crashing') },
  });
  const up = await app.run(['up', '--detach']);
  assert.equal(up.code, 1);
  assert.match(
    up.stderr,
    /Not everything is ready:[^]*extra-1: dead: exit code 1[^]*See: holdfast logs extra/,
  );
  assert.match(up.stdout, /http:/, 'what runs can be reached');

  let status = await app.run(['status']);
  // For a moment it is being started once more.
  for (let again = 0; again < 20 && !status.stdout.includes('exit code 1'); again += 1)
    status = await app.run(['status']);
  assert.equal(status.code, 1);
  assert.match(status.stdout, /^shop .*\n {2}extra-1: .*\n {4}No instance of extra is ready/);
  assert.match(
    status.stdout,
    /extra-1 [^]*exit code 1[^]*last lines of extra-1\n +the configuration is missing/,
  );
  const port = await app.routerPort();
  assert.equal((await askAs(port, 'alice')).status, 200);
  const refused = await askAs(port, 'alice', { path: '/extra' });
  assert.deepEqual([refused.status, refused.headers['retry-after']], [503, '1']);
  const before = app.pids()['shop-1'];

  // Only the code is fixed, so holdfast.yaml shows no change.
  await app.write('extra.mjs', fixture('counter'));
  await app.must('up', '--detach');
  assert.equal((await askAs(port, 'alice', { path: '/extra' })).status, 200);
  assert.equal(app.pids()['shop-1'], before, 'the other service was not touched');
  assert.equal((await app.run(['status'])).code, 0);

  await app.write('extra.mjs', fixture('crashing'));
  const failed = await app.run(['up', '--detach', '--restart']);
  assert.equal(failed.code, 1);
  const [, log = ''] =
    /rolled back: extra: .*exit code 1.*; see holdfast logs (\S+)/.exec(failed.stderr) ?? [];
  assert.match((await app.must('logs', log)).stdout, /the configuration is missing/, failed.stderr);
  assert.equal((await askAs(port, 'alice', { path: '/extra' })).status, 200);
  assert.equal((await app.run(['up', '--detach'])).code, 1, 'the same code is not tried again');
  process.kill(app.pids()['extra-1'] ?? assert.fail(), 'SIGKILL');
  await statusWhen(app, 'the old instance is not restarted from the new code', ({ waiting }) =>
    waiting.some(({ part, reason }) => part === 'extra' && reason.includes('extra.mjs has changed')),
  );
  assert.match((await app.run(['status'])).stdout, /holdfast up --detach --restart/);
  await app.write('extra.mjs', fixture('counter'));
  await app.must('up', '--detach', '--restart');
  assert.equal((await askAs(port, 'alice', { path: '/extra' })).status, 200);
});

test('a service that dies is restarted with backoff', async () => {
  await using app = await AppFolder.create(withService(services.crashing));
  const up = app.start(['up', '--detach']);
  await eventually('the controller runs', () => existsSync(controlSocket(app.state)));
  const pauses: number[] = [];
  for (const failures of [1, 2, 3]) {
    const died = await statusWhen(app, `death ${failures}`, (status) =>
      serviceOf(status, 'extra').instances.some((i) => i.state === 'dead' && i.failures === failures),
    );
    const dead = serviceOf(died, 'extra').instances.find(({ state }) => state === 'dead');
    const next = await statusWhen(
      app,
      `a start after death ${failures}`,
      (status) => instanceOf(status, dead?.id ?? '').incarnation !== dead?.incarnation,
    );
    pauses.push(instanceOf(next, dead?.id ?? '').since - (dead?.since ?? 0));
  }
  const [first = 0, second = 0, third = 0] = pauses;
  assert.ok(first < second && second < third, pauses.join(', '));
  assert.equal((await up.result).code, 1);
});

soak(
  'a service that never becomes ready is reported after its start timeout, and the others keep running',
  async () => {
    await using app = await AppFolder.create(withService(services.neverReady, '3s'));
    const up = await app.run(['up', '--detach']);
    assert.equal(up.code, 1);
    assert.match(up.stderr, /extra-1: [^\n]*not ready within 3 s/);
    const status = await app.run(['status']);
    assert.match(status.stdout, /last lines of extra-1\n +waits for something that never comes/);
    const port = await app.routerPort();
    assert.equal((await askAs(port, 'alice')).status, 200);
    const before = app.pids();

    await app.edit(services.neverReady, services.counter);
    await app.must('up', '--detach');
    assert.equal((await askAs(port, 'alice', { path: '/extra' })).status, 200);
    assert.deepEqual(
      pidChanges(before, app.pids()).filter((id) => !id.startsWith('extra-')),
      [],
    );
  },
);
