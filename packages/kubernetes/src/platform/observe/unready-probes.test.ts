import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { labelsOf } from '../objects/names.ts';
import type { Pod } from './kinds.ts';
import { sendProbe, UnreadyProbes } from './unready-probes.ts';

test('a path that fails, one that hangs and a closed port are told apart', async () => {
  const server = createServer(({ url = '', headers }, response) => {
    if (url !== '/hangs') response.writeHead(headers.host === 'shop' ? Number(url.slice(1)) : 400).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const probe = (path: string, timeout = 60_000): Promise<string | undefined> =>
    sendProbe({ host: '127.0.0.1', port, path, headers: { host: 'shop' }, timeout });
  try {
    assert.equal(await probe('/204'), undefined);
    assert.equal(await probe('/503'), '/503 answers 503');
    // On a busy machine the timeout may expire before the connection is made.
    let hangs: string | undefined;
    while (hangs === undefined) hangs = await probe('/hangs', 100);
    assert.equal(hangs, '/hangs does not answer within 0.1 s');
  } finally {
    server.close().closeAllConnections();
  }
  assert.equal(await probe('/204'), `/204: port ${port} refuses connections`);
});

function pod(ready: boolean): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web-1', labels: labelsOf('shop', 'web', 'web') },
    spec: { containers: [{ name: 'web', image: '', readinessProbe: { httpGet: { path: '/ready' } } }] },
    status: {
      podIP: '10.0.0.7',
      containerStatuses: [{ name: 'web', started: true, ready, restartCount: 0 }],
    },
  };
}

test('only unready pods are probed, seldom, and a result is forgotten when the pod recovers', async () => {
  let now = 0;
  let sent = 0;
  const probes = new UnreadyProbes(
    async () => `answer ${(sent += 1)}`,
    () => now,
  );
  const found = async (ready: boolean): Promise<string | undefined> => {
    probes.of([pod(ready)]);
    await tick();
    return probes.of([pod(ready)]).get('web-1');
  };
  assert.deepEqual(
    [await found(true), await found(false), await found(false)],
    [undefined, 'answer 1', 'answer 1'],
  );
  now += 10_000;
  assert.deepEqual([await found(false), await found(true), sent], ['answer 2', undefined, 2]);
});
