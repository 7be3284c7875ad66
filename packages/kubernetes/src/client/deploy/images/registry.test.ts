import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { sha256 } from '@holdfast/base';
import { basicAuth, findLogin } from './registry-login.ts';
import { digestOfTag, parseRegistry } from './registry.ts';

const LOGIN = { username: 'ann', password: 'with:colon' };

test('a registry has TLS unless it is local or written with http', () => {
  const addresses = ['ghcr.io/team/', 'localhost:5000', 'http://10.0.0.5:5000/a', 'https://localhost'];
  assert.deepEqual(
    addresses.map(parseRegistry).map(({ prefix, hasTls }) => `${prefix} ${hasTls}`),
    ['ghcr.io/team true', 'localhost:5000 false', '10.0.0.5:5000/a false', 'localhost true'],
  );
  for (const address of ['', 'team', 'ghcr.io/Team', 'ann:secret@ghcr.io', 'ghcr.io/a:1'])
    assert.throws(() => parseRegistry(address), /--registry is a host/);
});

test('a login is exchanged for a token where the registry asks for one', async () => {
  await using server = createServer(({ url = '', headers: { authorization, host } }, response) => {
    if (
      url === '/token?service=test&scope=repository%3Ateam%2Fweb%3Apull' &&
      authorization === `Basic ${basicAuth(LOGIN)}`
    )
      response.end('{ "token": "granted" }');
    else if (authorization === 'Bearer granted')
      response.writeHead(url === '/v2/team/web/manifests/1' ? 200 : 404).end('manifest');
    else
      response
        .writeHead(401, { 'www-authenticate': `Bearer realm="http://${host}/token",service="test"` })
        .end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const registry = parseRegistry(`127.0.0.1:${(server.address() as AddressInfo).port}/team`);
  const find = (tag: string, login = LOGIN): Promise<string | undefined> =>
    digestOfTag({ ...registry, login }, { name: 'web', tag }, new AbortController().signal);
  assert.deepEqual([await find('1'), await find('2')], [`sha256:${sha256('manifest')}`, undefined]);
  await assert.rejects(find('1', { ...LOGIN, password: 'wrong' }), /refuses your login/);
});

test("a login comes from Docker's file or its helper, and only for its own registry", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-login-'));
  t.after(() => rm(folder, { recursive: true }));
  const entry = { auth: basicAuth(LOGIN) };
  const config = {
    auths: { 'https://index.docker.io/v1/': entry, 'one.example/team': entry },
    credHelpers: { 'two.example': 'test', 'three.example': 'missing' },
  };
  await writeFile(join(folder, 'config.json'), `\uFEFF${JSON.stringify(config)}`);
  const helper = `#!/bin/sh\nread host; echo '{ "Username": "'$host'", "Secret": "s" }'`;
  await writeFile(join(folder, 'docker-credential-test'), helper, { mode: 0o755 });
  const env = { HOME: folder, XDG_RUNTIME_DIR: folder, DOCKER_CONFIG: folder, PATH: folder };
  const prefixes = ['docker.io/ann', 'one.example/team/a', 'one.example/teams', 'two.example'];
  assert.deepEqual(await Promise.all(prefixes.map((prefix) => findLogin(prefix, env))), [
    LOGIN,
    LOGIN,
    undefined,
    { username: 'two.example', password: 's' },
  ]);
  await assert.rejects(findLogin('three.example', env), /docker-credential-missing, which is not in PATH/);
});

test('a registry is reached through the proxy that the environment names', async () => {
  const tunnels: unknown[] = [];
  await using proxy = createServer().on('connect', ({ url }, client) => {
    tunnels.push(url);
    client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const env = { HTTPS_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  const asking = digestOfTag(
    { ...parseRegistry('registry.invalid/team'), env },
    { name: 'web', tag: '1' },
    new AbortController().signal,
  );
  await assert.rejects(asking, /The proxy \S+ does not connect to registry\.invalid:443/);
  assert.deepEqual(tunnels, ['registry.invalid:443']);
});
