/** `scale` reports users who lost their session, and a request that another one has superseded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceStatus, Status } from '@holdfast/engine/status';
import type { Explanation } from '@holdfast/router/tables';
import { askAs } from '@holdfast/router/testing/load';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import { serviceOf, statusWhen } from '@holdfast/machine/testing/running-services';

const APP = `name: app
services:
  login:
    run: ${JSON.stringify(services.counter)}
    stateful: { key: { header: x-user }, idle: 60s, drain: 6s }
    instances: { min: 1, max: 4 }
`;

test('scale reports how many users were disconnected, and explain shows their drain deadline', async () => {
  await using app = await AppFolder.create(APP);
  await app.must('up', '--detach');
  await app.must('scale', 'login=2');
  const port = await app.routerPort();
  const users = Array.from({ length: 20 }, (_, index) => `user-${index}`);
  const answers = await Promise.all(users.map(async (user) => ({ user, ...(await askAs(port, user)) })));
  const scaling = app.start(['scale', 'login=1']);
  const leaving = (status: Status): InstanceStatus | undefined =>
    serviceOf(status, 'login').instances.find(({ state, pinned = 0 }) => state === 'leaving' && pinned > 0);
  const { id = '' } =
    leaving(await statusWhen(app, 'one leaves', (status) => leaving(status) !== undefined)) ?? {};
  const away = answers.filter(({ body }) => body.includes(`"${id}"`));
  assert.ok(away.length <= users.length / 2, 'the one with the fewest users goes');
  const { stdout } = await app.must('explain', away[0]?.user ?? '', '--json');
  assert.match(
    (JSON.parse(stdout) as Explanation).reason,
    new RegExp(`at ${id}, which is draining, .* for .* s at most`),
  );
  const { code, stderr } = await scaling.result;
  assert.equal(code, 0);
  assert.match(stderr, new RegExp(`${id}: its drain timed out, and ${away.length} users? had to leave`));
});

test('a scale command that another one supersedes says so and fails', async () => {
  await using app = await AppFolder.create(APP);
  // The fourth instance never becomes ready, so the first command cannot finish before the second.
  const fourth = `if [ "$INSTANCE" = login-4 ]; then exec ${services.neverReady}; fi; exec ${services.counter}`;
  await app.edit(JSON.stringify(services.counter), JSON.stringify(fourth));
  await app.must('up', '--detach');
  const first = app.start(['scale', 'login=4']);
  await statusWhen(app, 'four are wanted', (status) => serviceOf(status, 'login').wanted === 4);
  await app.must('scale', 'login=3');
  const { code, stderr } = await first.result;
  assert.equal(code, 1);
  assert.match(stderr, /login is to have 3 instances by now, not 4/);
});
