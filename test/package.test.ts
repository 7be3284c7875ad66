/** What a project gets that installs the package. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { version } from '@holdfast/base/processes';
import { SessionUnavailableError } from '@holdfast/sessions/testing';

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
