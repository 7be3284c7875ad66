import assert from 'node:assert/strict';
import { mkdtempDisposable, readFile, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createSparseGcache, gcacheSize } from './gcache.ts';

const MIB = 1_048_576;
const GIB = 1_024 * MIB;

test('the gcache is a twentieth of the volume, between 64 and 512 MiB', () => {
  assert.deepEqual(
    [0, GIB, 5 * GIB, 10 * GIB, 250 * GIB].map((size) => gcacheSize(size) / MIB),
    [64, 64, 256, 512, 512],
  );
});

test('a cache that grows keeps its content and takes no more space yet', async () => {
  await using data = await mkdtempDisposable(join(tmpdir(), 'gcache-'));
  const file = join(data.path, 'galera.cache');
  await writeFile(file, 'write-sets');
  await createSparseGcache(data.path, 3 * GIB);
  const { size, blocks } = await stat(file);
  assert.deepEqual([size, blocks * 512 < MIB], [128 * MIB, true]);
  assert.equal((await readFile(file)).toString('latin1', 0, 10), 'write-sets');
});
