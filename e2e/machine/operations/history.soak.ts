/** The controller on a machine records the history before anybody asks for it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PLATFORMS } from '@holdfast/cli/testing';
import { connect } from '@holdfast/client';
import type { TimelineEvent } from '@holdfast/engine/status';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { callAll } from '@holdfast/machine/testing/running-app';

const FILE = `name: shop
services:
  web:
    run: "${services.counter}"
    env: { GREETING: { value: hello } }
    instances: { min: 1, max: 3 }
    stateful: { key: { header: x-user }, drain: 1s }
router: { port: 0, accessLog: true }
database: { topology: replication, instances: 2, memory: 32Mi }
`;

test('the history has traffic, sessions, and each change once, and the router logs requests', async () => {
  await using app = await AppFolder.create(FILE);
  await app.must('up', '--detach');
  const { signal } = new AbortController();
  const client = await connect({
    cwd: app.path,
    env: {},
    interrupted: signal,
    hurried: signal,
    platforms: PLATFORMS,
    notify: () => undefined,
  });
  const port = await app.routerPort();
  const kinds = async (): Promise<TimelineEvent['kind'][]> =>
    (await client.history()).events.map(({ kind }) => kind);
  const first = (await kinds()).length;

  await eventually('traffic appears', async () => {
    await callAll(port, ['ann', 'bob']);
    const [web] = (await client.history()).traffic;
    return (web?.requests.at(-1) ?? 0) > 0 && web?.sessions?.at(-1) === 2 && web.errors.at(-1) === 0;
  });
  assert.match((await app.must('logs', 'router')).stdout, /"component":"access".*"service":"web"/);

  await app.must('scale', 'web=2');
  await eventually('a standby is there', async () => (await app.run(['database', 'status'])).code === 0);
  await app.must('database', 'switchover');
  await eventually('the switchover appears', async () => (await kinds()).includes('switchover'));
  killNow(app.pids()['web-1'] ?? assert.fail('web-1 is not running'));
  await eventually('the crash appears', async () => (await kinds()).includes('crash'));
  await app.edit('hello', 'hi');
  await app.must('up');
  await app.edit('value: hi', 'value: hello');
  await app.must('up');

  const { events, notes } = await client.history();
  assert.deepEqual(
    events.slice(first).map(({ kind, part }) => `${kind} ${part}`),
    ['scaling web', 'switchover database', 'crash web-1', 'session-loss web', 'release web', 'rollback web'],
    JSON.stringify(events),
  );
  assert.deepEqual(notes, []);

  killNow(app.controllerPid() ?? assert.fail('there is no controller'));
  await app.must('up', '--detach');
  const later = (await client.history()).events;
  assert.deepEqual(later.slice(0, events.length), events, 'the next controller has the events');
  assert.equal(later[events.length]?.kind, 'start');
});
