/**
 * Another program takes a port between the check that it is free and the moment when the router or the database binds
 * it. The test pauses the controller, kills the listener, and listens in its place.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { test } from 'node:test';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { freePort } from '@holdfast/testing/free-port';
import { eventually, HOST } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { ask } from '@holdfast/router/testing/load';
import { callAll } from '@holdfast/machine/testing/running-app';

const file = (port: number): string => `name: app
services:
  counter:
    run: ${JSON.stringify(services.counter)}
    instances: { min: 1 }
router: { port: ${port} }
database: { topology: single, memory: 16Mi }
`;

test('the router and the database move when their ports are taken, and services get the new one', async () => {
  await using app = await AppFolder.create(file(0));
  await app.must('up', '--detach');
  const before = await app.routerPort();
  await using listeners = new AsyncDisposableStack();
  listeners.use(await takeOver(app, 'router', before));
  const { url } = await statusWhen(app, 'another port', ({ url: found, state }) => {
    return state === 'ready' && found !== null && Number(new URL(found).port) !== before;
  });
  const answers = await callAll(Number(new URL(url ?? '').port), ['ann']);
  assert.equal(answers.size, 1);

  const { database, services: earlier } = await app.status();
  listeners.use(await takeOver(app, 'database', Number(database.address?.split(':').at(-1))));
  const after = await statusWhen(app, 'another port', ({ state, database: { address } }) => {
    return state === 'ready' && address !== database.address;
  });
  assert.equal(after.database.state, 'ready');
  assert.notEqual(after.services[0]?.instances[0]?.pid, earlier[0]?.instances[0]?.pid);
});

test('a router port that the file sets is waited for, and the process that uses it is named', async () => {
  const port = await freePort();
  await using app = await AppFolder.create(file(port));
  await app.must('up', '--detach');
  {
    await using _ = await takeOver(app, 'router', port);
    const { router } = await statusWhen(app, 'it fails', ({ state }) => state === 'failing');
    const holder = `HAProxy: exit code 1, port ${port} on ${HOST} is in use by `;
    assert.ok(router.problem?.startsWith(holder) === true, router.problem);
    assert.match(router.problem ?? '', new RegExp(`\\(pid ${process.pid}\\)$`));
    const again = await app.run(['up', '--detach']);
    // Exit code 1 means that the router was just being retried.
    assert.ok(again.code === 2 || again.code === 1, again.stderr);
    assert.match(again.stderr, new RegExp(`port ${port} on ${HOST} is in use by `));
  }
  await statusWhen(app, 'it listens again', ({ state }) => state === 'ready');
  assert.equal((await callAll(port, ['ann'])).size, 1);
});

test('of two applications that start together one gets the port, and no HAProxy can join it there', async () => {
  const port = await freePort();
  const small = file(port).replace(/^database.*/m, '');
  await using one = await AppFolder.create(small);
  await using other = await AppFolder.create(small);
  const results = await Promise.all([one, other].map((app) => app.run(['up', '--detach'])));
  const [refused, ...more] = results.filter(({ code }) => code !== 0);
  assert.deepEqual([refused?.code, more], [2, []]);
  assert.match(refused?.stderr ?? '', new RegExp(`port ${port} on ${HOST} is in use by `));
  const joining = createServer().listen({ host: HOST, port, reusePort: true }).unref();
  await assert.rejects(once(joining, 'listening'), { code: 'EADDRINUSE' });

  // A reload still moves the router to an address that overlaps with its own.
  const winner = results[0] === refused ? other : one;
  await winner.edit('router: {', 'router: { host: 0.0.0.0,');
  await winner.must('up', '--detach');
  assert.equal((await ask(port, { host: '127.0.0.2' })).status, 200);
});

/** Kills what was started under `id` and listens on its port, all before the controller can look. */
async function takeOver(app: AppFolder, id: string, port: number): Promise<AsyncDisposable> {
  const controller = app.controllerPid();
  assert.ok(controller !== undefined);
  process.kill(controller, 'SIGSTOP');
  try {
    for (const found of app.processes()) if (found.id === id) killNow(found.pid);
    const server = createServer((socket) => socket.destroy());
    await eventually(`somebody else has port ${port}`, () => listens(server, port));
    return {
      async [Symbol.asyncDispose]() {
        await new Promise<void>((resolve) => server.close(() => resolve()));
      },
    };
  } finally {
    process.kill(controller, 'SIGCONT');
  }
}

async function listens(server: Server, port: number): Promise<boolean> {
  server.listen({ host: HOST, port, exclusive: true });
  return once(server, 'listening').then(
    () => true,
    () => false,
  );
}
