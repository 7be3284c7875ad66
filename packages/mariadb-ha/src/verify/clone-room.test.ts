import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { requireCloneRoom } from './clone-room.ts';

const MB = 1_000_000;

test('a repair needs room for the tables, but not for the logs', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'clone-room-'));
  t.after(() => rm(data, { recursive: true }));
  await mkdir(join(data, 'shop'));
  for (const name of ['shop/orders.ibd', 'binlog.000001', 'galera.cache']) {
    await writeFile(join(data, name), '');
    await truncate(join(data, name), 300 * MB);
  }
  const withFree = (free: number) => requireCloneRoom(data, { size: 2_000 * MB, free, used: 0 });
  await withFree(400 * MB);
  await assert.rejects(withFree(399 * MB), /too little for a clone of 300/);
});
