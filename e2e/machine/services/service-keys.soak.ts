/** Runs the keys for processes, values, files, volumes and dependencies on a machine, through the command line. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { freePort } from '@holdfast/testing/free-port';
import { eventually } from '@holdfast/router/testing/haproxy';
import { reportOf } from '@holdfast/testing/reports';
import { services } from '@holdfast/testing/services';
import { soak } from '@holdfast/testing/soak';

const DIARY = { variable: 'HOLDFAST_VOLUME_DATA' };

async function diaryOf(app: AppFolder, volume: string): Promise<string[]> {
  return (await readFile(join(app.state.volumes, volume, 'diary'), 'utf8')).trim().split('\n');
}

test('a web service reaches a TCP service that locks its data, through a release and a killed proxy', async () => {
  const publish = await freePort();
  const volumes = { data: { path: '/data' } };
  const web = {
    command: services.reporter,
    args: ['two words', '$HOME'],
    workingDir: 'site',
    user: 33,
    dependsOn: ['cache'],
    instances: { min: 1 },
    health: { command: 'grep -q web- "$HOLDFAST_VOLUME_DATA/diary" && test -n "$PORT"' },
    envFrom: [{ file: 'app.env' }],
    env: {
      DIARY,
      CACHE: { template: 'tcp://${HOLDFAST_CACHE_ADDRESS}/$$' },
      LISTEN: { variable: 'PORT' },
      B: { value: 'env' },
    },
    files: { '/etc/web.ini': { file: 'web.ini' } },
    volumes,
  };
  const cache = {
    run: `flock --nonblock --no-fork "$HOLDFAST_VOLUME_DATA/lock" ${services.reporter}`,
    protocol: 'tcp',
    ports: { admin: { port: 99, publish } },
    strategy: 'recreate',
    stopSignal: 'SIGUSR2',
    instances: { min: 1, max: 1 },
    env: { DIARY, TCP: { value: '1' } },
    volumes,
  };
  const files = { 'app.env': '\uFEFFA="one two"\r\nB=file\r\n', 'web.ini': 'first', 'site/index': '' };
  await using app = await AppFolder.create(
    stringify({ name: 'keys', services: { web, cache } }, { aliasDuplicateObjects: false }),
    { files },
  );
  const { stderr } = await app.must('up', '--detach');
  assert.match(stderr, /services.web: user applies only on Kubernetes/);
  assert.deepEqual(await diaryOf(app, 'data'), ['cache-1 started', 'web-1 started']);

  const url = `http://127.0.0.1:${await app.routerPort()}/`;
  await eventually('web answers', async () => (await fetch(url)).ok);
  const { env, cwd, args } = await reportOf(url);
  const address = env['HOLDFAST_CACHE_ADDRESS'] ?? '';
  assert.deepEqual(
    [env['A'], env['B'], env['CACHE'], env['LISTEN']],
    ['one two', 'env', `tcp://${address}/$`, env['PORT']],
  );
  assert.deepEqual([cwd, args], [join(app.path, 'site'), ['two words', '$HOME']]);
  for (const to of [address, env['HOLDFAST_CACHE_ADMIN_ADDRESS'] ?? ''])
    assert.equal((await reportOf(url, { connect: to })).answer, 'cache-1');
  assert.equal(await text(connect(publish, '127.0.0.1')), 'cache-1');

  const before = app.pids();
  await app.must('restart', 'cache');
  assert.deepEqual((await diaryOf(app, 'data')).slice(2), ['cache-1 SIGUSR2', 'cache-1 started']);
  assert.equal((await reportOf(url, { connect: address })).answer, 'cache-1');
  assert.equal(app.pids()['web-1'], before['web-1']);

  killNow(before['service-proxy'] ?? assert.fail());
  await eventually(
    'another proxy runs',
    () => (app.pids()['service-proxy'] ?? before['service-proxy']) !== before['service-proxy'],
  );
  await eventually('the address works again', async () => (await fetch(`${url}?connect=${address}`)).ok);

  await app.write('web.ini', 'second');
  assert.equal((await reportOf(url, { file: `${env['HOLDFAST_FILES']}/etc/web.ini` })).file, 'first');
  await app.must('up', '--detach');
  const next = (await reportOf(url)).env;
  assert.equal(next['INSTANCE'], 'web-2');
  assert.equal((await reportOf(url, { file: `${next['HOLDFAST_FILES']}/etc/web.ini` })).file, 'second');

  await app.must('down');
  await app.requireEnded();
  assert.deepEqual((await diaryOf(app, 'data')).slice(-2), ['web-2 SIGTERM', 'cache-1 SIGUSR2']);
});

soak('each instance keeps its own volume through a release, which no request notices', async () => {
  const web = {
    run: services.reporter,
    env: { DIARY },
    volumes: { data: { path: '/data', perInstance: true } },
  };
  await using app = await AppFolder.create(stringify({ name: 'own', services: { web } }));
  await app.must('up', '--detach');
  const url = `http://127.0.0.1:${await app.routerPort()}/`;
  const restart = app.start(['restart', 'web']).result;
  const isOver = (): Promise<boolean> =>
    Promise.race([restart.then(() => true), reportOf(url).then(() => false)]);
  while (!(await isOver()));
  assert.equal((await restart).code, 0);
  for (const id of [1, 2])
    assert.deepEqual(
      await diaryOf(app, `data.${id}`),
      ['started', 'SIGTERM', 'started'].map((event) => `web-${id} ${event}`),
    );
});

soak("a worker's health command decides when it is ready, and a failing one is named", async () => {
  const worker = {
    run: services.reporter,
    port: 'none',
    health: { command: 'echo looking for go; test -e go', start: '2s' },
    instances: { min: 1 },
  };
  await using app = await AppFolder.create(stringify({ name: 'checked', services: { worker } }));
  const failed = await app.run(['up', '--detach']);
  assert.equal(failed.code, 1);
  assert.match(failed.stdout + failed.stderr, /health.command exits with 1/);
  assert.match((await app.must('logs', 'worker')).stdout, /health\.command: looking for go/);
  await app.write('go', '');
  await app.must('up', '--detach');
});

soak(
  'a program that locks its data keeps running through a failed restart, which names the key for it',
  async () => {
    const web = {
      run: `flock --nonblock --no-fork lock ${services.reporter}`,
      instances: { min: 1, max: 1 },
    };
    await using app = await AppFolder.create(stringify({ name: 'locked', services: { web } }));
    await app.must('up', '--detach');
    const url = `http://127.0.0.1:${await app.routerPort()}/`;
    const before = app.pids()['web-1'];
    const refused = await app.run(['restart', 'web']);
    assert.equal(refused.code, 1);
    assert.match(refused.stderr, /if the two cannot run at once, set strategy: recreate/);
    assert.equal((await reportOf(url)).env['INSTANCE'], 'web-1');
    await app.edit('    instances:', '    strategy: recreate\n    instances:');
    await app.must('up', '--detach');
    await reportOf(url);
    assert.notEqual(app.pids()['web-1'], before);
  },
);
