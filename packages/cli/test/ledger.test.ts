/** Requests to an application's ledger on Kubernetes, through the API server. */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { connectLedger } from '../src/operations/connect-ledger.ts';
import { clusterCheckpoints } from '@holdfast/kubernetes/testing';
import { LedgerRefusedError, type Ledger } from '@holdfast/ledger/client';
import { eraseToken } from '@holdfast/ledger/service';
import { fakeApi, json, refuse, type Answer, type FakeApi } from '@holdfast/kube/testing/fake-api';
import { PLATFORMS } from '../src/platforms.ts';

const TOKEN = 'unguessable';
const PROXY = '/api/v1/namespaces/default/services/shop-ledger%3Ahttp/proxy';

async function ledgerOn(t: TestContext, answer: Answer): Promise<{ ledger: Ledger; api: FakeApi }> {
  const api = await fakeApi(t, (asked, response) => {
    if (asked.path.startsWith(PROXY)) return answer(asked, response);
    if (asked.path.endsWith('/secrets/shop-ledger'))
      return json(response, {
        metadata: {},
        data: { token: Buffer.from(TOKEN).toString('base64'), key: btoa('seed') },
      });
    const app = { metadata: { name: 'shop', namespace: 'default' } };
    return json(response, asked.path.endsWith('/apps') ? { metadata: {}, items: [app] } : app);
  });
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-ledger-'));
  t.after(() => rm(folder, { recursive: true }));
  const context = { name: 'test', context: { cluster: 'test', user: 'test' } };
  const clusters = [{ name: 'test', cluster: { server: api.connection.server } }];
  const config = {
    contexts: [context],
    clusters,
    users: [{ name: 'test', user: {} }],
    'current-context': 'test',
  };
  await writeFile(join(folder, 'config'), JSON.stringify(config));
  const { signal } = new AbortController();
  const about = { cwd: folder, env: { KUBECONFIG: join(folder, 'config') }, interrupted: signal };
  const access = await connectLedger({
    ...about,
    context: '.',
    hurried: signal,
    platforms: PLATFORMS,
    notify: assert.fail,
  });
  const ledger = await access.connect();
  return { ledger, api };
}

test('its secret is not in any path, because API servers log paths', async (t) => {
  const { ledger, api } = await ledgerOn(t, (_, response) => json(response, { entries: [] }));
  assert.deepEqual(await ledger.read('orders'), []);
  const { path, headers } = api.asked.at(-1) ?? assert.fail();
  assert.equal(path, `${PROXY}/logs/orders/entries`);
  assert.equal(headers['x-holdfast-ledger-token'], TOKEN);
  assert.ok(!JSON.stringify(api.asked.map((asked) => [asked.path, ...asked.query])).includes(TOKEN));
});

test('the command line erases with the secret that allows it', async (t) => {
  const { ledger, api } = await ledgerOn(t, (_, response) => json(response, {}));
  await ledger.erase('orders', 1);
  assert.equal(
    api.asked.at(-1)?.headers['x-holdfast-ledger-token'],
    eraseToken({ token: TOKEN, seed: 'seed' }),
  );
});

test('it is followed as it grows', async (t) => {
  const { ledger } = await ledgerOn(t, (_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    response.write('id: 1\ndata: {"seq":1}\n\n');
  });
  for await (const { seq } of ledger.follow('orders')) {
    assert.equal(seq, 1);
    break;
  }
});

test('without permission, the API server’s own message is reported immediately', async (t) => {
  const { ledger } = await ledgerOn(t, (_, response) => refuse(response, 403, 'Forbidden'));
  await assert.rejects(
    ledger.read('orders'),
    (error) => error instanceof LedgerRefusedError && error.message === 'it is Forbidden',
  );
});

test('a checkpoint is replaced only in the version of the ConfigMap in which it was compared', async (t) => {
  // Another process replaces the checkpoint between the first read and the patch.
  const versions = ['before', 'of another process'];
  const api = await fakeApi(t, ({ method }, response) => {
    if (method === 'PATCH') return refuse(response, 409, 'Conflict');
    const metadata = { resourceVersion: String(versions.length) };
    return json(response, { metadata: {}, items: [{ metadata, data: { orders: versions.shift() } }] });
  });
  const store = clusterCheckpoints(api.client, { namespace: 'default', name: 'shop-ledger' });
  assert.equal(await store.replace([{ log: 'orders', before: 'before', after: 'after' }]), false);
  assert.deepEqual(
    api.asked.filter(({ method }) => method === 'PATCH').map(({ body }) => JSON.parse(body) as unknown),
    [{ metadata: { resourceVersion: '2' }, data: { orders: 'after' } }],
  );
});
