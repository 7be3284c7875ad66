import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';
import { restartsAfter } from './restarts.ts';

const app = parseApp(
  `name: shop
services:
  web: { run: x }
  chat: { run: x, stateful: { key: { header: x-user }, handoff: true } }
  login: { run: x, stateful: { key: { header: x-user } } }
  files: { run: x, databaseAccount: false, volumes: { uploads: { path: /uploads } } }
routes: { /: web }
database: { topology: single }
`,
  'holdfast.yaml',
);

test('a restore restarts the services that use the restored data, except those that it has stopped anyway', () => {
  assert.deepEqual(restartsAfter(app), {
    rolling: ['web', 'chat'],
    keepSessions: ['chat'],
    recreated: ['login'],
  });
  const restored = [{ volume: 'uploads', later: [] }];
  assert.deepEqual(restartsAfter(app, { restored, stops: ['web'] }).rolling, ['chat', 'files']);
});
