/** Missing prerequisites are reported before anything is started, together with their remedy. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { HOST } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';

const SHOP = `name: shop
services:
  shop: { run: "${services.counter}", instances: { min: 1 } }
`;

test('the programs are found although the PATH lacks their folders, and doctor agrees', async () => {
  await using app = await AppFolder.create(SHOP, { env: { PATH: '/usr/bin:/bin' } });
  const doctor = await app.run(['doctor', '--json']);
  const findings = JSON.parse(doctor.stdout) as { check: string; ok: boolean }[];
  assert.deepEqual([doctor.code, findings.filter(({ ok }) => !ok)], [0, []]);
  for (const program of ['node', 'haproxy', 'mariadbd', 'mariadb-install-db', 'flock'])
    assert.ok(
      findings.some(({ check }) => check === program),
      program,
    );
  await app.must('up', '--detach');
});

test("a database that cannot be initialized is reported immediately, with the installer's output", async () => {
  // With this path the installer, a script of the shell, finds none of the tools that it needs.
  await using app = await AppFolder.create(`${SHOP}database: { topology: single }\n`, {
    env: { PATH: '/nowhere' },
  });
  const { code, stderr } = await app.run(['up', '--detach']);
  assert.equal(code, 1);
  assert.match(
    stderr,
    /database: the database's data directory could not be initialized by \S+: [^]*not found/,
  );
  // It is tried again now and then.
  await statusWhen(
    app,
    'the status tells it too',
    ({ state, database }) => state === 'failing' && database.state === 'failed',
  );
});

test('a port that another program uses is refused with its name and pid, and nothing is started', async (t) => {
  const holder = createServer().listen(0, HOST);
  t.after(() => holder.close());
  await once(holder, 'listening');
  const { port } = holder.address() as AddressInfo;
  await using app = await AppFolder.create(`${SHOP}router: { port: ${port} }\n`);
  for (const args of [['up', '--detach'], ['up']]) {
    const { code, stderr } = await app.run(args);
    assert.equal(code, 2, args.join(' '));
    assert.match(stderr, new RegExp(`port ${port} on ${HOST} is in use by \\S+ \\(pid ${process.pid}\\)`));
    assert.match(stderr, /choose another port/);
  }
  assert.deepEqual(app.processes(), []);
  const doctor = await app.run(['doctor']);
  assert.equal(doctor.code, 1);
  assert.match(doctor.stdout, new RegExp(`✘ router's port +${HOST}:${port} is in use`));
});

test('a file with mistakes is refused with all of them, and nothing is started', async () => {
  await using app = await AppFolder.create(`name: Shop
services:
  shop: { rnu: "${services.counter}", instances: { min: 3, max: 2 } }
routes: { /: shpo }
`);
  for (const args of [['up', '--detach'], ['up'], ['up', '--dry-run']]) {
    const { code, stdout, stderr } = await app.run(args);
    assert.deepEqual([code, stdout], [2, ''], args.join(' '));
    assert.match(stderr, /holdfast\.yaml:1:7 +name: /);
    assert.match(stderr, /holdfast\.yaml:3:11 +services\.shop\.rnu: .*did you mean "run"/);
    assert.match(stderr, /holdfast\.yaml:4:14 +routes\./);
  }
  assert.deepEqual(app.processes(), []);
});
