import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { FileLeaseStore } from './file-lease-store.ts';

test('when several stores of a process change the same version, one succeeds and all see its change', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-lease-'));
  t.after(() => rm(folder, { recursive: true }));
  const before = await new FileLeaseStore(folder).read();
  const results = await Promise.all(
    ['a', 'b', 'c'].map((primary) => new FileLeaseStore(folder).change(before, { primary })),
  );
  const written = results.filter(({ isDone }) => isDone);
  assert.equal(written.length, 1);
  for (const { lease } of results) assert.equal(lease.primary, written[0]?.lease.primary);
  assert.equal((await readdir(folder)).length, 1, 'no draft is left');
});
