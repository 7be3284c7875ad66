import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BucketStore, type Bucket } from './bucket-store.ts';

const MEBIBYTE = Buffer.alloc(1024 ** 2);

test('all parts of an upload have one size, which grows with the expected size and after an upload that had too many', async () => {
  let sizes: number[] = [];
  const upload: Bucket['upload'] = async (_, parts) => {
    sizes = [];
    for await (const { length } of parts) sizes.push(length / MEBIBYTE.length);
    return true;
  };
  const store = new BucketStore({ mostParts: 3, upload } as Bucket, []);
  const content = (): AsyncIterable<Buffer> =>
    ReadableStream.from(Array.from({ length: 27 }, () => MEBIBYTE));
  await store.create('expected', content(), { expectedBytes: 15 * MEBIBYTE.length });
  assert.deepEqual(sizes, [10, 10, 7]);
  await assert.rejects(store.create('unexpected', content()), /the next attempt sends larger parts/);
  await store.create('unexpected', content());
  assert.deepEqual(sizes, [16, 11]);
});
