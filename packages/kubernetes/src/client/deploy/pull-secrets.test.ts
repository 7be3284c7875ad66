import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import type { Target } from '@holdfast/client';
import type { KubeClient } from '@holdfast/kube';
import { parseRegistry } from './images/registry.ts';
import { planPullSecrets } from './pull-secrets.ts';

/** As on most registries, a stranger cannot tell a private repository from a missing one. */
const server = createServer(({ url = '', headers }, response) => {
  if (url.includes('/public/')) response.end('{}');
  else if (headers.authorization === undefined)
    response.writeHead(401, { 'www-authenticate': 'Basic' }).end();
  else response.writeHead(url.includes('/private/') ? 200 : 404).end('{}');
}).listen(0, '127.0.0.1');
await once(server, 'listening');
after(() => server.close().closeAllConnections());
const HOST = `127.0.0.1:${(server.address() as AddressInfo).port}`;

/** @param storedFor the registry of a Secret that exists */
async function deploy(
  names: string[],
  mayCopyLogin: boolean,
  storedFor?: string,
): Promise<{ writes: number; isUsed: boolean }> {
  let writes = 0;
  const config = Buffer.from(JSON.stringify({ auths: { [storedFor ?? '']: {} } })).toString('base64');
  const client = {
    get: () => Promise.resolve(storedFor && { data: { '.dockerconfigjson': config } }),
    apply: () => Promise.resolve((writes += 1)),
  } as unknown as KubeClient;
  const registry = { ...parseRegistry(`${HOST}/team`), login: { username: 'ann', password: 'push' } };
  const images = names.map((name) => `${HOST}/team/${name}:1`);
  const secret = { namespace: 'shop', name: 'shop-registry-login', images, isInUse: false };
  const target = { interrupted: new AbortController().signal } as Target;
  const { steps, has } = await planPullSecrets({ client, registry, secrets: [secret], mayCopyLogin }, target);
  for (const step of steps) await step.run();
  return { writes, isUsed: has(secret) };
}

test('a login enters a cluster only on request, and only if pulling needs one', async () => {
  for (const mayCopyLogin of [false, true])
    assert.deepEqual(await deploy(['public', 'missing'], mayCopyLogin), { writes: 0, isUsed: false });
  await assert.rejects(
    deploy(['public', 'private'], false),
    /docker-registry shop-registry-login.*--copy-login/s,
  );
  assert.deepEqual(await deploy(['public', 'private'], true), { writes: 1, isUsed: true });
});

test('a pull secret for this registry is used as it is, unless the login is to be copied again', async () => {
  assert.deepEqual(await deploy(['private'], false, HOST), { writes: 0, isUsed: true });
  assert.deepEqual(await deploy(['private'], true, HOST), { writes: 1, isUsed: true });
  await assert.rejects(deploy(['private'], false, 'former.example'), /pulling needs a login/);
});
