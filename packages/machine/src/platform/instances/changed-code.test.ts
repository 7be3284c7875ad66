import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';
import { changedCode } from './changed-code.ts';

const appIn = (workingDir: string) =>
  parseApp(
    `name: shop\nservices: { web: { run: x, workingDir: ${workingDir} } }\ndatabase: { topology: single }\nmigrations: { path: ./sql }`,
    'holdfast.yaml',
  );

test('changed code is found even with an old modification time, and data, migrations and the next version are not', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast [code] '));
  t.after(() => rm(folder, { recursive: true }));
  const write = async (name: string): Promise<number> => {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), '');
    await utimes(join(folder, name), 0, 0);
    return (await stat(join(folder, name))).ctimeMs;
  };
  const apps = [appIn('.'), appIn('next')];
  const since = (since: number) =>
    changedCode({ service: apps[0]?.services[0] ?? assert.fail(), apps, since }, folder);
  for (const name of [
    'holdfast.yaml',
    'sql/V2__x.sql',
    'next/web.js',
    'app.log',
    'tmp/x',
    '.holdfast/y',
    'a/__pycache__/z',
  ])
    await write(name);
  assert.equal(await since(0), undefined);
  const at = await write('lib/tmp/web.js');
  assert.deepEqual([await since(at - 1), await since(at + 1)], ['lib/tmp/web.js', undefined]);
});
