/** Repeats the router's tests with Debian 13's HAProxy, because versions differ in how they parse requests and reload. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { passWith } from '@holdfast/testing/other-programs';
import { debian13 } from '@holdfast/testing/second-mariadb';

const FILES = [
  'keys',
  'hash',
  'hosts',
  'large-headers',
  'ended-sessions',
  'driver',
  'stateful',
  'tls',
  'during-releases',
  'unavailable-instance',
  'cross-site',
];

test('the routing guarantees hold with HAProxy 3.0', async (t) => {
  const folder = join(await debian13(), 'router');
  assert.match(execFileSync(join(folder, 'haproxy'), ['-v'], { encoding: 'utf8' }), /version 3\.0\./);
  const files = FILES.map((name) => `${name}.test.ts`);
  const run = { cwd: import.meta.dirname, env: { HOLDFAST_KEYS: '600' }, signal: t.signal };
  t.diagnostic(await passWith([folder], files, run));
});
