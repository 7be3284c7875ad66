/** The history of an App comes from its routers and its Events. It needs a test cluster of its own. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../src/client/connect.ts';
import { RESOURCE_TYPES } from '../../src/kube/kube-object.ts';
import { primaryOf } from '../../src/platform/history/status-changes.ts';
import { AppFolder } from '../support/app-folder.ts';
import { startHoldfast } from './support/holdfast.ts';
import { BY_HEADER, NOTES, says, smallApp } from './support/small-app.ts';

const WITHIN = 90_000;

test('traffic, an access log line, a scaling and a failover appear', async (t) => {
  await using holdfast = await startHoldfast();
  await using app = await smallApp(holdfast, 'history', {
    services: { login: { ...NOTES, instances: { min: 1, max: 3 }, stateful: BY_HEADER } },
    router: { accessLog: true },
    database: { topology: 'replication', instances: 2, memory: '32Mi', storage: '256Mi' },
  });
  await app.ready();
  await using folder = await AppFolder.create('name: community\nservices: { login: { run: none } }\n');
  const { signal } = new AbortController();
  const client = await connect({
    context: '.',
    namespace: app.namespace,
    cwd: folder.path,
    env: { KUBECONFIG: holdfast.cluster.kubeconfig },
    interrupted: signal,
    hurried: signal,
    notify: () => undefined,
  });
  const appears = (kind: string): Promise<void> =>
    app.until(`a ${kind} appears`, WITHIN, async () =>
      (await client.history()).events.some((event) => event.kind === kind),
    );
  assert.deepEqual((await client.history()).notes, []);

  await client.scale({ login: 2 });
  await appears('scaling');
  await says(app, 'DatabaseRedundant', 'True');
  const name = primaryOf((await client.status())?.database) ?? assert.fail('there is no primary');
  await holdfast.client.remove(
    RESOURCE_TYPES.Pod,
    { namespace: app.namespace, name },
    { gracePeriodSeconds: 0 },
  );

  const url = await app.url();
  await app.until('traffic appears', WITHIN, async () => {
    await (await fetch(`${url}/ready?secret`, { headers: { 'x-user': 'ann' } })).arrayBuffer();
    const [login] = (await client.history()).traffic;
    return (login?.requests.at(-1) ?? 0) > 0 && login?.sessions?.at(-1) === 1;
  });
  const line = (await client.lastLines('router', 20)).find((one) => one.includes('"access"'));
  t.diagnostic(String(line));
  await appears('failover');

  const history = await client.history();
  t.diagnostic(JSON.stringify(history));
  assert.partialDeepStrictEqual(JSON.parse(line ?? '{}'), { path: '/ready', service: 'login' });
  assert.deepEqual(
    history.events.map(({ kind, part }) => `${kind} ${part}`),
    ['release application', 'scaling login', 'failover database'],
  );
});
