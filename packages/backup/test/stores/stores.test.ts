/** Every store keeps the same contract: a folder, a real S3 server, and mocks of the vendors' documented rules. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { Archive } from '../../src/archive/archive.ts';
import type { ObjectStore } from '../../src/store/object-store.ts';
import { openStore } from '../../src/store/open-store.ts';
import { freePort } from '@holdfast/testing/free-port';
import { BUCKET, S3Server } from '../s3-server.ts';
import { contentOf, keepsTheContract, large, worksUnderLock } from './contract.ts';
import { faultyProxy } from './faulty-proxy.ts';
import { googleMock } from './google-mock.ts';
import { serve } from './loopback.ts';
import { s3Mock } from './s3-mock.ts';
import { azureMock } from './azure-mock.ts';
import { Lock } from './lock.ts';

const s3 = await S3Server.start();
const folder = await mkdtemp(join(tmpdir(), 'holdfast-store-'));
const [r2, b2, google] = await Promise.all([s3Mock('R2'), s3Mock('B2'), googleMock()]);
const lock = new Lock();
const locked = {
  'R2 with a lock that responds with 403': {
    ...(await s3Mock('R2', undefined, { lock, status: 403 })),
    to: 's3://backups/a',
    env: s3.env,
  },
  'R2 with a lock that responds with 409': {
    ...(await s3Mock('R2', undefined, { lock, status: 409 })),
    to: 's3://backups/b',
    env: s3.env,
  },
  'Google with a retention policy': { ...(await googleMock(lock)), to: 'gs://backups/c' },
  'Azure with a retention policy': {
    ...(await azureMock(lock)),
    to: 'azure://shop/backups/d',
    env: { AZURE_STORAGE_KEY: 'a2V5' },
  },
};
after(async () => {
  for (const server of [s3, r2, b2, google, ...Object.values(locked)]) await server[Symbol.asyncDispose]();
  await rm(folder, { recursive: true });
});

const inS3 = (path: string, given: Record<string, string> = s3.env): Promise<ObjectStore> =>
  openStore({ to: `s3://${path}`, endpoint: s3.endpoint }, given);

const { env } = s3;
describe('a folder', () => keepsTheContract({ to: folder, env }));
describe('S3', () => keepsTheContract({ to: `s3://${BUCKET}/a/b`, endpoint: s3.directEndpoint, env }));
describe('R2', () => keepsTheContract({ to: 's3://backups/a', endpoint: r2.endpoint, env }));
describe('B2', () =>
  keepsTheContract({ to: 's3://backups/a', endpoint: b2.endpoint, env, mayAllLose: true }));
describe('Google Cloud Storage', () =>
  keepsTheContract({
    to: 'gs://backups/a',
    endpoint: google.endpoint,
    env: google.env,
  }));
for (const [name, place] of Object.entries(locked)) describe(name, () => worksUnderLock(place, lock));

test("a token that Google rejects is replaced once, and a VM's missing scope is named", async () => {
  let issued = 0;
  let valid = 2;
  await using server = await serve(({ url, headers }) => {
    if (url.pathname.startsWith('/computeMetadata/'))
      return { body: JSON.stringify({ access_token: String((issued += 1)), expires_in: 3_599 }) };
    if (headers.authorization !== `Bearer ${valid}`) return { status: 401 };
    return { status: 403, body: '{"error": {"errors": [{"reason": "insufficientPermissions"}]}}' };
  });
  const { endpoint } = server;
  const store = await openStore(
    { to: 'gs://backups', endpoint },
    { GCE_METADATA_HOST: new URL(endpoint).host },
  );
  await assert.rejects(
    store.remove('x'),
    /\(insufficientPermissions\): the VM needs the access scope storage-rw/,
  );
  valid = 0;
  await assert.rejects(store.remove('x'), /status 401: check the credentials/);
  assert.equal(issued, 3);
});

test('an error inside the response to a completed upload is retried, and a command does not wait long for a throttled store', async () => {
  let completions = 0;
  await using proxy = await faultyProxy(s3.directEndpoint, ({ method, url }) => {
    if (method === 'HEAD') return 'throttled';
    return method === 'POST' && url.searchParams.has('uploadId') && (completions += 1) === 1
      ? 'error in a 200'
      : undefined;
  });
  const store = await openStore({ to: `s3://${BUCKET}/inside`, endpoint: proxy.endpoint }, env);
  assert.deepEqual([await store.create('x', large(9)), completions], [true, 2]);
  await assert.rejects(store.has('x'), /refused a request with status 503/);
});

test('a store with neither conditional writes nor versions is refused', async () => {
  await using mock = await s3Mock('neither conditions nor versions');
  const store = await openStore({ to: 's3://backups', endpoint: mock.endpoint }, env);
  await assert.rejects(store.create('x', Buffer.from('x')), /Turn on versioning, or use another store/);
});

test('on B2, a version that hides that of another writer is never taken for the only one', async () => {
  const store = await openStore({ to: 's3://backups/hidden', endpoint: b2.endpoint }, env, {
    sleep: async () => {},
  });
  assert.equal(await store.create('x', Buffer.from('first')), true);
  await fetch(`${b2.endpoint}/backups/hidden/x`, { method: 'PUT', body: 'second' });
  await assert.rejects(store.create('x', Buffer.from('second')), /another process writes hidden\/x/);
});

test('a redirect is no success, and a full store is not asked again', async () => {
  for (const [status, message] of [
    [308, /status 308: that is a redirect/],
    [507, /status 507/],
  ] as const) {
    await using server = await serve(() => ({ status }));
    const store = await openStore({ to: 's3://backups', endpoint: server.endpoint }, env);
    await assert.rejects(store.create('x', Buffer.from('x')), message);
    assert.equal(store.requestCount, 1);
  }
});

test('a wrong bucket or wrong credentials get advice, and no secret is shown', async () => {
  await assert.rejects((await inS3('missing/a')).read('x'), /NoSuchBucket: create the bucket/);
  const wrong = await inS3(BUCKET, { ...s3.env, AWS_SECRET_ACCESS_KEY: 'wrong' });
  await assert.rejects(wrong.read('x'), {
    message: 's3://backups refused a request with SignatureDoesNotMatch: check the credentials',
  });
});

test('an interrupted request is retried, and a store that stays unreachable is named', async (t) => {
  t.after(() => {
    s3.behaviour = 'correct';
    s3.onRequest = () => undefined;
  });
  const store = await inS3(`${BUCKET}/cut`);
  let count = 0;
  s3.onRequest = () => {
    count += 1;
    s3.behaviour = count === 1 ? 'away' : 'correct';
  };
  assert.equal(await store.create('x', Buffer.from('x')), true);
  assert.ok(count > 1);
  s3.onRequest = () => {
    s3.behaviour = 'away';
  };
  await assert.rejects(
    store.read('x'),
    /s3:\/\/backups\/cut cannot be reached at 127\.0\.0\.1:\d+ \(ECONNRESET\)/,
  );
});

test('a store that ignores conditional writes is refused', async (t) => {
  t.after(() => (s3.behaviour = 'correct'));
  const archive = new Archive(await inS3(`${BUCKET}/careless`), { identities: [], recipients: [] });
  await archive.prepare('shop');
  s3.behaviour = 'careless';
  await assert.rejects(archive.prepare('shop'), /ignores conditional writes/);
});

test("without static credentials, a container's cloud identity is used", async (t) => {
  const { AWS_ACCESS_KEY_ID: AccessKeyId, AWS_SECRET_ACCESS_KEY: SecretAccessKey } = s3.env;
  const asked: (string | undefined)[] = [];
  const mock = createServer(({ headers }, response) => {
    asked.push(headers.authorization);
    response.end(
      JSON.stringify({ AccessKeyId, SecretAccessKey, Token: '', Expiration: '2999-01-01T00:00:00Z' }),
    );
  });
  const port = await freePort();
  await once(mock.listen(port, '127.0.0.1'), 'listening');
  const original = process.env;
  t.after(() => {
    process.env = original;
    mock.close();
  });
  // The library reads the process's own variables. These name only the mock.
  process.env = {
    HOME: folder,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `http://127.0.0.1:${port}/`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN: 'the-pod',
  };
  const store = await inS3(`${BUCKET}/identity`, {});
  await store.create('x', Buffer.from('x'));
  assert.equal(String(await contentOf(store, 'x')), 'x');
  assert.deepEqual(asked, ['the-pod']);
});
