import assert from 'node:assert/strict';
import { appendFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { rotatedLog, rotateLog, sizeOf } from './log-file.ts';

test('the rotated file keeps its limit although the log grows during the copy', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-log-'));
  t.after(() => rm(folder, { recursive: true }));
  const log = join(folder, 'a.log');
  writeFileSync(log, 'x'.repeat(5_000));
  let writer: NodeJS.Immediate;
  const write = (): void => {
    appendFileSync(log, 'y');
    writer = setImmediate(write);
  };
  writer = setImmediate(write);
  await rotateLog(log, 1_000).finally(() => clearImmediate(writer));
  assert.equal(await sizeOf(rotatedLog(log)), 1_000);
});
