import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { liveText } from '@holdfast/base/liveness';
import { FULL, podTemplates, rendered } from '../../../test/simulation/rendered.ts';
import type { ContainerSpec, ContainerStatus, Pod } from './kinds.ts';
import { sendProbe } from './unready-probes.ts';
import { suspectProbe, unresponsiveContainers } from './unresponsive-containers.ts';

const TEMPLATES = podTemplates(rendered(FULL));

function podOf(workload: string, status: Partial<ContainerStatus>): Pod {
  const { metadata, spec } = TEMPLATES.get(workload) ?? assert.fail(workload);
  const statuses = (key: string): ContainerStatus[] =>
    ((spec[key] ?? []) as ContainerSpec[]).map(({ name }) => ({
      name,
      ready: false,
      started: true,
      restartCount: 0,
      ...status,
    }));
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadata, name: 'pod' },
    spec,
    status: {
      podIP: '10.0.0.7',
      containerStatuses: statuses('containers'),
      initContainerStatuses: statuses('initContainers'),
    },
  };
}

test("only Holdfast's own containers that run but are unready are probed", () => {
  const cases = {
    'Deployment shop-router': ['the router', 8081],
    'Deployment shop-ledger': ['the ledger', 8082],
    'StatefulSet shop-database': ['the database agent', 8081],
    'Deployment shop-login': ['the SQL proxy', 23_380],
  };
  for (const [workload, expected] of Object.entries(cases)) {
    const probe = suspectProbe(podOf(workload, {}));
    assert.deepEqual([probe?.title, probe?.port], expected);
    for (const status of [{ ready: true }, { started: false }])
      assert.equal(suspectProbe(podOf(workload, status)), undefined);
  }
});

test("a pod is named only with the result of the controller's probe", () => {
  const unready = podOf('Deployment shop-login', {});
  const ready = podOf('Deployment shop-login', { ready: true });
  const probed = new Map([['pod', 'silent']]);
  assert.deepEqual(unresponsiveContainers([unready], probed), [
    { part: 'pod', component: 'database', reason: 'silent' },
  ]);
  assert.deepEqual(
    [unresponsiveContainers([unready], new Map()), unresponsiveContainers([ready], probed)],
    [[], []],
  );
});

test('silence and a silent child are reported, and a response or a closed port is not', async () => {
  const server = createServer(({ url }, response) => {
    if (url !== '/hangs') response.end(liveText(url === '/child' ? ['its child is silent'] : []));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const probe = (path: string, timeout = 60_000): Promise<string | undefined> =>
    sendProbe({ host: '127.0.0.1', port, path, headers: {}, timeout, title: 'it' });
  try {
    assert.deepEqual([await probe('/live'), await probe('/child')], [undefined, 'its child is silent']);
    // On a busy machine the timeout may expire before the connection is made.
    let hangs: string | undefined;
    while (hangs === undefined) hangs = await probe('/hangs', 100);
    assert.equal(hangs, 'it does not respond');
  } finally {
    server.close().closeAllConnections();
  }
  assert.equal(await probe('/live'), undefined);
});
