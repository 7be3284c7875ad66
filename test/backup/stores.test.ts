/** Both kinds of store keep the same contract. S3 is a real server. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, describe, it, test } from 'node:test';
import { Archive } from '../../src/backup/archive/archive.ts';
import type { ObjectStore } from '../../src/backup/store/object-store.ts';
import { openStore } from '../../src/backup/store/open-store.ts';
import { freePort } from '../support/free-port.ts';
import { soak } from '../support/soak.ts';
import { BUCKET, S3Server } from './s3-server.ts';

const s3 = await S3Server.start();
const folder = await mkdtemp(join(tmpdir(), 'holdfast-store-'));
after(async () => {
  await s3[Symbol.asyncDispose]();
  await rm(folder, { recursive: true });
});

const inS3 = (path: string, env: Record<string, string> = s3.env): Promise<ObjectStore> =>
  openStore({ to: `s3://${path}`, endpoint: s3.endpoint }, env);
const contentOf = async (store: ObjectStore, name: string): Promise<Buffer> =>
  buffer((await store.read(name)) ?? assert.fail());
const namesIn = async (store: ObjectStore, below: string, from?: string): Promise<string[]> => {
  const names: string[] = [];
  for await (const name of store.list(below, from)) names.push(name);
  return names;
};
const MEBIBYTE = randomBytes(1024 ** 2);
async function* large(failure?: Error): AsyncGenerator<Buffer> {
  for (let count = 0; count < 17; count += 1) yield MEBIBYTE;
  if (failure !== undefined) throw failure;
}

for (const [kind, store] of [
  ['a folder', await openStore({ to: folder }, {})],
  ['S3', await inS3(`${BUCKET}/a/b`)],
] as const)
  describe(kind, () => {
    it('lets exactly one of several writers create a name', async () => {
      for (const name of ['race/1', 'race/2', 'race/3']) {
        const won = await Promise.all(
          ['0', '1', '2', '3'].map((text) => store.create(name, Buffer.from(text))),
        );
        assert.equal(won.filter(Boolean).length, 1);
        assert.equal(String(await contentOf(store, name)), String(won.indexOf(true)));
      }
    });

    it('stores a large stream completely, once, or not at all', async () => {
      await assert.rejects(store.create('base/x', large(new Error('the source broke'))), /the source broke/);
      assert.equal(await store.read('base/x'), undefined);
      assert.equal(await store.has('base/x'), false);
      assert.equal(await store.create('base/x', large()), true);
      assert.equal(await store.has('base/x'), true);
      assert.equal(await store.create('base/x', large()), false);
      assert.ok((await contentOf(store, 'base/x')).equals(await buffer(large())));
    });

    it('lists in order, also after a name, and removes', async () => {
      for (const name of ['log/1/10', 'log/0/02', 'log/0/01', 'logs/other'])
        await store.create(name, Buffer.from('x'));
      assert.deepEqual(await namesIn(store, 'log'), ['log/0/01', 'log/0/02', 'log/1/10']);
      assert.deepEqual(await namesIn(store, 'log', 'log/0/01'), ['log/0/02', 'log/1/10']);
      for (const name of ['log/0/01', 'log/0/01', 'log/0/02']) await store.remove(name);
      assert.deepEqual(await namesIn(store, 'log'), ['log/1/10']);
      assert.deepEqual(await namesIn(store, 'nothing'), []);
    });

    soak('lists more than one page', async () => {
      const names = Array.from({ length: 1_100 }, (_, index) => `many/${1_000 + index}`);
      for (const name of names) await store.create(name, Buffer.from('x'));
      assert.deepEqual(await namesIn(store, 'many'), names);
    });
  });

test('a wrong bucket or wrong credentials get advice, and no secret is shown', async () => {
  await assert.rejects((await inS3('missing/a')).read('x'), /NoSuchBucket: create the bucket/);
  const wrong = await inS3(BUCKET, { ...s3.env, AWS_SECRET_ACCESS_KEY: 'wrong' });
  await assert.rejects(wrong.read('x'), {
    message: 's3://backups refused a request with SignatureDoesNotMatch: check the credentials',
  });
});

test('an interrupted request is retried, and a store that stays unreachable is named', async (t) => {
  t.after(() => ([s3.behaviour, s3.onRequest] = ['correct', () => undefined]));
  const store = await inS3(`${BUCKET}/cut`);
  let count = 0;
  s3.onRequest = () => void (s3.behaviour = (count += 1) === 1 ? 'away' : 'correct');
  assert.equal(await store.create('x', Buffer.from('x')), true);
  assert.ok(count > 1);
  s3.onRequest = () => void (s3.behaviour = 'away');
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
