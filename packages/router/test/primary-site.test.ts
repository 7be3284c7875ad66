/** How a replica site's HAProxy forwards requests. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { HOST_NAME, makeCertificate } from '@holdfast/testing/certificates';
import { HOST, TestRouter } from './haproxy.ts';
import { ask } from './load.ts';

async function replicaOf(t: TestContext, forwardTo: string | undefined) {
  const router = await TestRouter.create();
  t.after(() => router.close());
  await router.writeFiles({ routes: [], backends: [], replica: { forwardTo } }, 'first', []);
  await router.start('first');
  return {
    url: `http://${HOST}:${router.port}`,
    status: async (host = HOST_NAME) => (await ask(router.port, { path: '/', headers: { host } })).status,
  };
}

test('a request goes only to a site with a trusted certificate for its host, and only once', async (t) => {
  const { certificate: cert, key } = await makeCertificate('shop');
  const primary = createServer({ cert, key }, (_, response) => response.end()).listen(0, HOST);
  t.after(() => primary.close().closeAllConnections());
  await once(primary, 'listening');
  const url = `https://${HOST}:${(primary.address() as AddressInfo).port}`;
  delete process.env['SSL_CERT_FILE'];
  assert.equal(await (await replicaOf(t, url)).status(), 503);

  const trusted = await mkdtemp(join(tmpdir(), 'holdfast-trusted-'));
  t.after(() => rm(trusted, { recursive: true }));
  await writeFile(join(trusted, 'shop.pem'), cert);
  process.env['SSL_CERT_FILE'] = join(trusted, 'shop.pem');
  const replica = await replicaOf(t, url);
  assert.deepEqual(
    [await replica.status('other.example'), await replica.status(`${HOST_NAME}:8443`)],
    [503, 200],
  );
  assert.equal(await (await replicaOf(t, replica.url)).status(), 503);
});

test('a router starts although the primary site has no URL, or a name that does not resolve', async (t) => {
  for (const url of [undefined, 'http://west.invalid'])
    assert.equal(await (await replicaOf(t, url)).status(), 503);
});
