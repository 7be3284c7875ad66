/** What a project gets that installs the package. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'node:test';
import { version } from '../src/base/own-build.ts';
import { SessionUnavailableError } from '../src/session/index.ts';
import { machineNode } from './support/programs.ts';

test('CommonJS services can require the session modules', async () => {
  for (const [name, part] of [
    ['holdfast/session', 'createSessions'],
    ['holdfast/express-session', 'HoldfastStore'],
  ] as const) {
    const required = createRequire(import.meta.url)(name) as object;
    const imported = (await import(name)) as object;
    assert.deepEqual(Object.keys(required).sort(), Object.keys(imported).sort());
    assert.ok(part in required);
  }
});

test('the lock file, the charts, the image tags and the changelog have the version of the package', () => {
  const places = {
    'package-lock.json': /"name": "holdfast",\s+"version": "(.+)"/g,
    'charts/app/Chart.yaml': /^(?:version|appVersion): '?([^'\n]+)/gm,
    'charts/holdfast/Chart.yaml': /^(?:version|appVersion): '?([^'\n]+)/gm,
    'images/Containerfile': /holdfast:(\d\S+)/g,
    'docs/kubernetes/installation.md': /\$image:(\d\S+)/g,
    'CHANGELOG.md': /(?<!^## \d[^]*)^## (\d\S+)/gm,
  };
  for (const [file, pattern] of Object.entries(places)) {
    const text = readFileSync(new URL(`../${file}`, import.meta.url), 'utf8');
    const found = new Set([...text.matchAll(pattern)].map(([, named]) => named));
    assert.deepEqual([...found], [version()], file);
  }
});

test('the APIs that Node 20 lacks are provided', () => {
  const file = fileURLToPath(new URL('../bin/older-node.cjs', import.meta.url));
  const script = `
    for (const [of, name] of [[Promise, 'withResolvers'], [Map, 'groupBy'], [Object, 'groupBy']]) delete of[name];
    require(${JSON.stringify(file)});
    const { promise, resolve } = Promise.withResolvers();
    const byLength = ({ length }) => length;
    const groups = [...Map.groupBy(['a', 'bc', 'd'], byLength)];
    promise.then((first) => console.log(JSON.stringify([first, groups, Object.groupBy(['x'], byLength)])));
    resolve(1);`;
  const said = execFileSync(process.execPath, ['-e', script], { encoding: 'utf8' });
  assert.deepEqual(JSON.parse(said), [
    1,
    [
      [1, ['a', 'd']],
      [2, ['bc']],
    ],
    { 1: ['x'] },
  ]);
});

test("on the machine's own Node, a command's timeouts survive a garbage collection", (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-package-'));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const name of ['bin', 'package.json'])
    cpSync(new URL(`../${name}`, import.meta.url), join(folder, name), { recursive: true });
  mkdirSync(join(folder, 'dist'));
  const command = `
    const combined = AbortSignal.any([new AbortController().signal, AbortSignal.timeout(200)]);
    await new Promise(setImmediate);
    gc();
    setTimeout(() => console.log(combined.aborted), 250);`;
  writeFileSync(join(folder, 'dist/main.js'), command);
  const args = ['--expose-gc', join(folder, 'bin/holdfast.js')];
  assert.equal(execFileSync(machineNode, args, { encoding: 'utf8' }), 'true\n');
});

test('Express responds with 503 and Retry-After when a session is unreachable', async () => {
  const { default: express } = await import('express');
  const app = express().get('/', () => {
    throw new SessionUnavailableError('it is being moved');
  });
  const server = app.set('env', 'test').listen(0, '127.0.0.1');
  try {
    await once(server, 'listening');
    const { status, headers } = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    assert.deepEqual([status, headers.get('retry-after')], [503, '1']);
  } finally {
    server.close();
  }
});
