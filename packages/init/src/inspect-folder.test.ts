import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { loadApp, parseApp } from '@holdfast/spec/parse';
import { inFolder, put } from '@holdfast/testing/temporary-folder';
import { initFile } from './init-file.ts';
import { inspectFolder } from './inspect-folder.ts';

test('a Node project becomes a file that can be loaded', () =>
  inFolder(async (folder) => {
    await put(folder, {
      'package.json': JSON.stringify({ name: 'club', dependencies: { mysql2: '^3' } }),
      'login/main.ts': '',
      'web/package.json': JSON.stringify({ scripts: { start: 'node server.js' } }),
      'node_modules/x/index.js': '',
      'db/migrations/V1__members.sql': '',
      'migrations/README.md': '',
    });
    const text = initFile(await inspectFolder(folder));
    await put(folder, { 'holdfast.yaml': text });
    const { app } = await loadApp(undefined, folder);
    assert.deepEqual(
      [app.name, app.database?.topology, app.migrations?.path],
      ['club', 'single', './db/migrations'],
    );
    assert.deepEqual(
      app.services.map(({ name, run }) => [name, run]),
      [
        ['web', 'npm --prefix web start'],
        ['login', 'node login/main.ts'],
      ],
    );
  }));

test('an empty folder has a valid file too, and a broken package.json is named', () =>
  inFolder(async (folder) => {
    const app = parseApp(initFile(await inspectFolder(folder)), 'holdfast.yaml');
    assert.match(app.name, /^holdfast-app-/);
    await put(folder, { 'package.json': '{ "name": ' });
    await assert.rejects(
      inspectFolder(folder),
      (error) => error instanceof UserError && /package\.json/.test(error.message),
    );
  }));
