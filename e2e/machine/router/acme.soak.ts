/** Automatic HTTPS on a machine, against Pebble. Every file here names Pebble's directory. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { makeCertificate, shownCertificate } from '@holdfast/testing/certificates';
import { freePort } from '@holdfast/testing/free-port';
import { eventually, HOST } from '@holdfast/router/testing/haproxy';
import { Http2Load } from '@holdfast/testing/http2-load';
import { startPebble, type Pebble } from '../support/pebble.ts';
import { services } from '@holdfast/testing/services';
import { ask } from '@holdfast/router/testing/load';

function blog(pebble: Pebble, port: number): Promise<AppFolder> {
  const yaml = `name: app
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }
routes: { blog.example/: web }
router:
  port: ${port}
  redirects: { www.blog.example/: { to: 'https://blog.example' } }
  tls: { port: 0, acme: { email: ann@blog.example, directory: '${pebble.directory}' } }
smoke:
  - { path: / }
  - { path: /, headers: { Host: www.blog.example }, status: 302 }
`;
  return AppFolder.create(yaml, { env: { NODE_EXTRA_CA_CERTS: pebble.trustFile } });
}

/** Returns the serial number of the host's certificate. @throws unless a client that trusts Pebble accepts it */
async function serialOf({ root }: Pebble, port: number, servername = 'blog.example'): Promise<string> {
  const socket = connect({ host: HOST, port, servername, ca: root });
  try {
    await once(socket, 'secureConnect');
    return socket.getPeerCertificate().serialNumber;
  } finally {
    socket.destroy();
  }
}

test('up gets a certificate for each host, keeps them across restarts, and orders only those of new hosts', async () => {
  const httpPort = await freePort();
  await using pebble = await startPebble({ httpPort, seconds: 90 * 86_400 });
  await using app = await blog(pebble, httpPort);
  await app.must('up', '--dry-run');
  assert.equal(pebble.issued(), 0);
  await app.must('up', '--detach');
  assert.equal((await app.status()).router.problem, undefined);
  const port = await app.routerPort();
  const serial = await serialOf(pebble, port);
  assert.notEqual(await serialOf(pebble, port, 'www.blog.example'), serial);
  assert.equal((await ask(httpPort, { headers: { host: 'blog.example' } })).status, 308);
  assert.equal((await stat(join(app.state.root, 'acme/blog.example.json'))).mode & 0o777, 0o600);
  await app.must('smoke', '--timeout=10s');
  await app.must('down');
  const { certificate, key } = await makeCertificate('tenants', { names: 'DNS:*.blog.example' });
  await app.write('.holdfast/secrets/tenants/tls.crt', certificate);
  await app.write('.holdfast/secrets/tenants/tls.key', key);
  await app.must('up', '--detach');
  await app.edit(
    '{ blog.example/: web }',
    "{ blog.example/: web, shop.example/: web, '*.blog.example/': web }",
  );
  await app.edit('tls: { ', 'tls: { secret: tenants, ');
  await app.must('up', '--detach');
  const next = await app.routerPort();
  assert.equal(await serialOf(pebble, next), serial);
  await serialOf(pebble, next, 'shop.example');
  await serialOf(pebble, next, 'www.blog.example');
  assert.equal(await shownCertificate(HOST, next, 'ann.blog.example'), 'tenants');
  assert.equal(pebble.issued(), 3);
});

test('certificates are renewed under load without a dropped connection, and a failed renewal shows', async () => {
  const httpPort = await freePort();
  await using pebble = await startPebble({ httpPort, seconds: 21 });
  await using app = await blog(pebble, httpPort);
  await app.must('up', '--detach');
  const port = await app.routerPort();
  const first = await serialOf(pebble, port);
  const load = new Http2Load(`https://${HOST}:${port}`, ['ann', 'ben']);
  try {
    await eventually('it is renewed', async () => (await serialOf(pebble, port)) !== first);
    const renewed = await serialOf(pebble, port);
    await pebble.stop();
    const failed = /the certificate of blog\.example expire[sd] at .*ECONNREFUSED.*The next attempt is at/;
    await eventually('it fails', async () => failed.test((await app.status()).router.problem ?? ''));
    assert.match((await app.must('status')).stdout, /The ACME order failed/);
    assert.equal(await serialOf(pebble, port), renewed);
  } finally {
    await load.end();
  }
  assert.deepEqual(load.failures, []);
  assert.ok(load.clients.every(({ connections }) => connections === 1));
});

test('a challenge that does not reach the router is reported, and the next up tries again', async () => {
  const httpPort = await freePort();
  const wrongPort = await freePort();
  await using pebble = await startPebble({ httpPort, seconds: 86_400 });
  await using app = await blog(pebble, wrongPort);
  const { stderr } = await app.must('up', '--detach');
  assert.match(
    stderr,
    /router: blog\.example has no certificate.*connection refused.*port 80 of this host name/,
  );
  assert.equal((await ask(wrongPort, {})).status, 200);
  await app.edit(`port: ${wrongPort}`, `port: ${httpPort}`);
  await app.must('up', '--detach');
  assert.equal((await app.status()).router.problem, undefined);
  await serialOf(pebble, await app.routerPort());
});
