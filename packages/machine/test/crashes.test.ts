/** A crashed process is restarted, and only its own users notice. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import type { Explanation } from '@holdfast/router/tables';
import { AppFolder, killNow } from './app-folder.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { breaks, CounterLoad } from './counter-load.ts';
import { instanceOf, statusWhen } from './running-services.ts';

const COUNTERS = `name: app
services:
  login: { run: "${services.counter}", stateful: { key: { header: x-user } } }
routes: { /login: login }
`;
const USERS = Array.from({ length: 40 }, (_, index) => `user-${index}`);

test('crashes of instances and of the router', async (t) => {
  await using app = await AppFolder.create(COUNTERS);
  await app.must('up', '--detach');
  const port = await app.routerPort();

  await t.test('killed HAProxy is back on its port, with the same owners', async () => {
    const before = await app.status();
    const load = new CounterLoad({
      port,
      users: USERS,
      path: '/login',
      think: 50,
    });
    try {
      await eventually('all are at work', () => load.history.length > 5 * USERS.length);
      const explained = await explain(app, 'user-1');
      const seen = load.history.length;
      for (const { pid, id } of app.processes()) if (id === 'router') killNow(pid);
      const back = await statusWhen(app, 'HAProxy is back', ({ router, state }) => {
        return state === 'ready' && router.pid !== before.router.pid;
      });
      assert.equal(back.url, before.url);
      await eventually('everybody is served again', () =>
        USERS.every((user) =>
          load.history.slice(seen).some((call) => call.user === user && call.status === 200),
        ),
      );
      assert.deepEqual(await explain(app, 'user-1'), explained);
    } finally {
      await load.end();
    }
    assert.deepEqual(
      load.failed.filter(({ status }) => status !== 0),
      [],
      'only connections broke',
    );
    for (const user of USERS) assert.deepEqual(breaks(load.of(user)), [], 'every session is where it was');
  });

  await t.test('a killed stateful instance loses only its own sessions', async () => {
    const { router } = await app.status();
    const load = new CounterLoad({ port, users: USERS, path: '/login' });
    let gone = Infinity;
    try {
      await eventually('all are at work', () => load.history.length > 10 * USERS.length);
      gone = await killed(app, 'login-1');
      const seen = load.history.length;
      await eventually('everybody is served again', () =>
        USERS.every(
          (user) =>
            load.history.slice(seen).filter((call) => call.user === user && call.status === 200).length > 5,
        ),
      );
      const back = await statusWhen(app, 'login-1 is back', (status) => status.state === 'ready');
      assert.equal(back.router.pid, router.pid, 'the router was not hurt');
    } finally {
      await load.end();
    }
    const homes = new Map(
      load.history.slice(0, 5 * USERS.length).map(({ user, instance }) => [user, instance]),
    );
    const others = USERS.filter((u) => homes.get(u) === 'login-2');
    const lost = USERS.filter((u) => homes.get(u) === 'login-1');
    assert.ok(others.length > 0 && lost.length > 0);
    for (const user of others) {
      assert.deepEqual(breaks(load.of(user)), []);
      assert.deepEqual(
        load.of(user).filter(({ status }) => status !== 200),
        [],
      );
    }
    for (const user of lost) {
      const after = load.of(user).filter(({ began }) => began > gone);
      const refused = after.filter(({ status }) => status !== 200);
      assert.deepEqual(
        refused.filter(({ status, retryAfter }) => status !== 503 || retryAfter !== '1'),
        [],
      );
      assert.deepEqual(breaks(after).length, 0, 'whose new session is not lost again');
    }
  });
});

/**
 * Kills an instance.
 * @returns when its port refused connections, in ms since the epoch
 */
async function killed(app: AppFolder, id: string): Promise<number> {
  const { pid, address } = instanceOf(await app.status(), id);
  assert.ok(pid);
  process.kill(pid, 'SIGKILL');
  // Its sockets are closed when its last thread has ended, which may be later than the pid says.
  await eventually(`${id} is gone`, () => isRefused(address));
  return Date.now();
}

async function isRefused(address: string): Promise<boolean> {
  const [host, port] = address.split(':');
  const socket = connect({ host, port: Number(port) });
  try {
    await once(socket, 'connect');
    return false;
  } catch {
    return true;
  } finally {
    socket.destroy();
  }
}

async function explain(app: AppFolder, user: string): Promise<Explanation> {
  return JSON.parse((await app.must('explain', user, '--json')).stdout) as Explanation;
}
