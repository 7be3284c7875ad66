import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { once } from 'node:events';
import { test } from 'node:test';
import { listenedOn } from '@holdfast/base/processes';
import { whyNotReady } from './why-not-ready.ts';

test('an instance that listens elsewhere or responds wrongly is reported with the probe and its address', () => {
  const place = { host: '127.0.0.1', port: 20_001 };
  assert.equal(
    whyNotReady(place, 'refused', ['*:3000', '[::1]:9229']),
    'nothing listens on 127.0.0.1:20001, the address that it gets in HOST and PORT; it listens on *:3000, [::1]:9229',
  );
  for (const own of ['127.0.0.1:20001', '*:20001'])
    assert.equal(
      whyNotReady(place, '/ready answers 404', [own]),
      '/ready answers 404, probed on 127.0.0.1:20001 (health.ready sets the path, health.headers the request headers)',
    );
});

test('the addresses that a process listens on are found', async (t) => {
  // Other test files share this process.
  const others = new Set(listenedOn([process.pid]));
  const servers = ['127.0.0.1', '0.0.0.0', '::ffff:127.0.0.1'].map((host) => createServer().listen(0, host));
  t.after(() => servers.forEach((server) => server.close()));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const [one, all, mapped] = servers.map((server) => (server.address() as { port: number }).port);
  const heard = [`127.0.0.1:${one}`, `*:${all}`, `127.0.0.1:${mapped}`];
  assert.deepEqual(
    listenedOn([process.pid])
      .filter((one) => !others.has(one))
      .toSorted(),
    heard.toSorted(),
  );
});
