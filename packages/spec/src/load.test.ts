import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { inFolder, put } from '@holdfast/testing/temporary-folder';
import { FileError } from './file-error.ts';
import { loadApp } from './load.ts';
import { findAppFile } from './locate.ts';

const VALID = 'name: shop\nservices: { web: { run: node web.js } }\n';

test('the nearest file upward is found', () =>
  inFolder(async (folder) => {
    await put(folder, { 'holdfast.yaml': VALID, 'a/b/c.txt': '', 'a/holdfast.yaml/d.txt': '' });
    assert.equal(await findAppFile(join(folder, 'a/b')), join(folder, 'holdfast.yaml'));
  }));

test('without a file the message says how to create one', () =>
  inFolder(async (folder) => {
    await assert.rejects(
      findAppFile(folder),
      (error) => error instanceof UserError && /holdfast init/.test(error.message),
    );
    await assert.rejects(
      loadApp('.', folder),
      (error) => error instanceof UserError && /holdfast init/.test(error.message),
    );
    await assert.rejects(
      loadApp('gone', folder),
      (error) => error instanceof UserError && /gone \(ENOENT\)/.test(error.message),
    );
  }));

test('a file and its folder name the same application', () =>
  inFolder(async (folder) => {
    await put(folder, { 'a/holdfast.yaml': VALID, 'a/b/other.yaml': VALID });
    const byFolder = await loadApp('a', folder);
    assert.equal(byFolder.app.name, 'shop');
    assert.equal(byFolder.file, join(folder, 'a/holdfast.yaml'));
    assert.equal(byFolder.folder, join(folder, 'a'));
    assert.deepEqual(await loadApp('a/holdfast.yaml', folder), byFolder);
    assert.deepEqual(await loadApp(undefined, join(folder, 'a/b')), byFolder);
    assert.equal((await loadApp('a/b/other.yaml', folder)).folder, join(folder, 'a/b'));
  }));

test('problems name the file relative to the working directory', () =>
  inFolder(async (folder) => {
    await put(folder, { 'a/holdfast.yaml': 'name: shop\n', 'b/x': '' });
    const messageFrom = (cwd: string): Promise<string> =>
      loadApp(join(folder, 'a'), cwd).then(
        () => 'no error',
        (error: unknown) => (error instanceof FileError ? error.message : String(error)),
      );
    assert.match(await messageFrom(folder), /^a\/holdfast\.yaml:1:1 {2}services: missing/);
    assert.ok((await messageFrom(join(folder, 'b'))).startsWith(join(folder, 'a/holdfast.yaml:1:1')));
  }));

test('a file that is not text, or far too long, is refused', () =>
  inFolder(async (folder) => {
    await put(folder, { 'a.yaml': new Uint8Array([0x6e, 0xe4, 0x6e]), 'b.yaml': '#'.repeat(1_000_001) });
    await assert.rejects(
      loadApp('a.yaml', folder),
      (error) => error instanceof UserError && /not UTF-8/.test(error.message),
    );
    await assert.rejects(
      loadApp('b.yaml', folder),
      (error) => error instanceof UserError && /1000001 bytes/.test(error.message),
    );
  }));
