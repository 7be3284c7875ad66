/** Instance counts follow the load, within the bounds in the file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { askAs, Load } from '@holdfast/router/testing/load';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import { serviceOf, statusWhen } from '@holdfast/machine/testing/running-services';

const APP = `name: app
services:
  login:
    run: ${JSON.stringify(services.counter)}
    stateful: { key: { header: x-user } }
    instances: { min: 1, max: 3, sessions: 10 }
  shop:
    run: ${JSON.stringify(services.expressShop)}
    stateful: { key: { cookie: browser, assign: true }, handoff: true }
    instances: { min: 1, max: 3, sessions: 10 }
  web:
    run: ${JSON.stringify(services.counter)}
    instances: { min: 1, max: 3, requests: 1 }
routes: { /count: login, /login: shop, /: web }
`;

test('sessions and requests above the target add instances', async () => {
  await using app = await AppFolder.create(APP);
  await app.must('up', '--detach');
  const port = await app.routerPort();
  const users = Array.from({ length: 15 }, (_, index) => `user-${index}`);
  for (const user of users) {
    const answers = await Promise.all([
      askAs(port, user, { path: '/count' }),
      fetch(`http://127.0.0.1:${port}/login?name=${user}`, { method: 'POST' }),
    ]);
    assert.deepEqual(
      answers.map(({ status }) => status),
      [200, 200],
    );
  }
  const load = new Load(port, ['anybody']);
  const status = await statusWhen(app, 'all have more instances', ({ services }) =>
    services.every(({ ready }) => ready > 1),
  );
  await load.end();
  assert.deepEqual(load.failures, []);
  assert.deepEqual(
    ['login', 'shop'].map((name) => serviceOf(status, name).wanted),
    [2, 2],
  );
});
