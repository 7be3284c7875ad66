import assert from 'node:assert/strict';
import { appendFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { rotateLog, rotatedLog, openLog, sizeOf } from './log-file.ts';

test('a full log is rotated, and its process continues at the start of the file', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-test-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const path = join(folder, 'login-1.log');
  const log = await openLog(path);
  t.after(() => log.close());
  await log.write(`${'a'.repeat(500)}${'b'.repeat(1_000)}`);
  await rotateLog(path, 1_000);
  assert.equal(await readFile(rotatedLog(path), 'utf8'), 'b'.repeat(1_000));
  await log.write('next');
  assert.equal(await readFile(path, 'utf8'), 'next');
  assert.equal((await stat(rotatedLog(path))).mode & 0o777, 0o600);
});

test('a log within its limit, or a missing one, is left alone', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-test-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const path = join(folder, 'login-1.log');
  await rotateLog(path, 10);
  await writeFile(path, '0123456789');
  await rotateLog(path, 10);
  assert.equal(await readFile(path, 'utf8'), '0123456789');
});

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
