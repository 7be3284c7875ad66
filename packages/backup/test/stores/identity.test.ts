/** How a store is reached: with a cloud's identity, through a proxy, and with a private certificate authority. Every server is a mock. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, verify } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer as createProxy } from 'node:http';
import { createServer } from 'node:https';
import { connect, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { openStore } from '../../src/store/open-store.ts';
import { makeCertificate } from '@holdfast/testing/certificates';
import { serve, type Received } from './loopback.ts';

/** Returns the requests for tokens that three requests to a store cause. The store demands the latest token. */
async function tokenRequests(
  to: string,
  envFor: (endpoint: string) => Record<string, string>,
  lifetime = 3_600,
): Promise<Received[]> {
  const requests: Received[] = [];
  await using identity = await serve((request) => ({
    body: JSON.stringify({ access_token: `token-${requests.push(request)}`, expires_in: lifetime }),
  }));
  await using bucket = await serve(({ headers }) =>
    headers.authorization === `Bearer token-${requests.length}` ? { body: '{}' } : { status: 401 },
  );
  const store = await openStore({ to, endpoint: bucket.endpoint }, envFor(identity.endpoint));
  for (const name of ['a', 'b', 'c']) assert.equal(await store.has(name), true);
  return requests;
}

const formOf = (request: Received | undefined): Record<string, string> =>
  Object.fromEntries(new URLSearchParams(String(request?.body)));

test("Google: a service account's key signs the request for a token", async () => {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = {
    client_email: 'backup@shop.example',
    private_key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  };
  const [request, ...others] = await tokenRequests('gs://backups', (endpoint) => ({
    GOOGLE_CREDENTIALS: JSON.stringify({ ...key, token_uri: `${endpoint}/token` }),
  }));
  const [head, claims = '', signature = ''] = formOf(request)['assertion']?.split('.') ?? [];
  assert.ok(
    verify('sha256', Buffer.from(`${head}.${claims}`), publicKey, Buffer.from(signature, 'base64url')),
  );
  assert.partialDeepStrictEqual(JSON.parse(Buffer.from(claims, 'base64url').toString()), {
    iss: key.client_email,
    aud: request?.url.href,
  });
  assert.deepEqual(others, []);
});

test('Google: a key that cannot be read is named without its content', async () => {
  await using bucket = await serve(() => ({ status: 401 }));
  const store = await openStore(
    { to: 'gs://backups', endpoint: bucket.endpoint },
    { GOOGLE_CREDENTIALS: '{ "private_key": hidden' },
  );
  await assert.rejects(store.has('a'), {
    message:
      "there are no credentials for gs://backups: it is not the JSON key of a service account. Check the service account's key",
  });
});

test('Google: the metadata server gives the token, which is renewed before it expires', async () => {
  const envFor = (endpoint: string): Record<string, string> => ({
    GCE_METADATA_HOST: new URL(endpoint).host,
  });
  assert.equal((await tokenRequests('gs://backups', envFor)).length, 1);
  assert.equal((await tokenRequests('gs://backups', envFor, 299)).length, 3);
});

test("Azure: a pod's federated token is exchanged, and a machine asks for its managed identity", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-identity-'));
  t.after(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'token'), 'of-the-pod');
  const [ofPod] = await tokenRequests('azure://shop/backups', (endpoint) => ({
    AZURE_AUTHORITY_HOST: `${endpoint}/`,
    AZURE_TENANT_ID: 'tenant',
    AZURE_CLIENT_ID: 'client',
    AZURE_FEDERATED_TOKEN_FILE: join(folder, 'token'),
  }));
  assert.equal(ofPod?.url.pathname, '/tenant/oauth2/v2.0/token');
  assert.partialDeepStrictEqual(formOf(ofPod), {
    client_id: 'client',
    client_assertion: 'of-the-pod',
    scope: 'https://storage.azure.com/.default',
  });
  const [ofMachine] = await tokenRequests('azure://shop/backups', (endpoint) => ({
    AZURE_POD_IDENTITY_AUTHORITY_HOST: endpoint,
  }));
  assert.deepEqual(
    [ofMachine?.url.searchParams.get('resource'), ofMachine?.headers['metadata']],
    ['https://storage.azure.com/', 'true'],
  );
});

test('a store is reached through `proxy` or HTTPS_PROXY, and trusted through `ca`', async (t) => {
  const { certificate: ca, key } = await makeCertificate('store', { names: 'DNS:store.invalid' });
  const bucket = createServer({ cert: ca, key }, (_, response) => response.end());
  const tunnels: unknown[] = [];
  const proxy = createProxy().on('connect', ({ url }, client) => {
    tunnels.push(url);
    const server = connect((bucket.address() as AddressInfo).port, '127.0.0.1', () =>
      client.write('HTTP/1.1 200 OK\r\n\r\n'),
    );
    client
      .on('error', () => undefined)
      .pipe(server.on('error', () => undefined))
      .pipe(client);
  });
  for (const server of [bucket, proxy]) await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => [bucket, proxy].forEach((server) => server.close().closeAllConnections()));
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const settings = { to: 's3://backups', endpoint: 'https://store.invalid' };
  const env = { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' };
  assert.equal(await (await openStore({ ...settings, proxy: url, ca }, env)).has('a'), true);
  await assert.rejects(
    (await openStore(settings, { ...env, HTTPS_PROXY: url })).has('a'),
    /not trusted .* goes into backup\.ca/,
  );
  assert.deepEqual(tunnels, ['store.invalid:443', 'store.invalid:443']);
});
