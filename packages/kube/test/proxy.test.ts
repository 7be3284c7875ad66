/** An API server that is only reachable through a proxy, with and without TLS. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import type { KubeConnection } from '../src/config/connection.ts';
import { KubeClient } from '../src/kube-client.ts';
import { HOST_NAME, makeCertificate } from '@holdfast/testing/certificates';
import { fakeApi, json } from './fake-api.ts';

const HOST = '127.0.0.1';

interface Proxy {
  readonly url: string;
  readonly asked: IncomingMessage[];
}

/** Starts a proxy that tunnels every request to one local port. Without a port it refuses. */
async function proxyTo(t: TestContext, port?: number): Promise<Proxy> {
  const asked: IncomingMessage[] = [];
  const sockets = new Set<Socket>();
  const server = createServer().on('connect', (request: IncomingMessage, client: Socket) => {
    asked.push(request);
    sockets.add(client);
    client.on('error', () => undefined);
    if (port === undefined) return client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    const target = connect(port, HOST, () => {
      client.write('HTTP/1.1 200 Connected\r\n\r\n');
      target.pipe(client).pipe(target);
    });
    return target.on('error', () => client.destroy());
  });
  server.listen(0, HOST);
  await once(server, 'listening');
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { url: `http://me:p%40ss@${HOST}:${(server.address() as AddressInfo).port}`, asked };
}

function clientOf(t: TestContext, connection: Omit<KubeConnection, 'namespace' | 'credentials'>): KubeClient {
  const whole = { ...connection, namespace: 'default', credentials: () => Promise.resolve({}) };
  const client = new KubeClient(whole, { userAgent: 'holdfast/test', manager: 'holdfast' });
  t.after(() => client.close());
  return client;
}

test('requests go through the proxy over one connection, with the proxy’s credentials', async (t) => {
  const api = await fakeApi(t, (_, response) => json(response, {}));
  const proxy = await proxyTo(t, Number(new URL(api.connection.server).port));
  const client = clientOf(t, { server: 'http://api.example:6443', proxy: proxy.url });
  for (const path of ['/one', '/two']) assert.equal((await client.raw('GET', path)).status, 200);
  assert.deepEqual(
    api.asked.map(({ path }) => path),
    ['/one', '/two'],
  );
  assert.deepEqual(
    proxy.asked.map(({ url, headers }) => [url, headers['proxy-authorization']]),
    [['api.example:6443', `Basic ${Buffer.from('me:p@ss').toString('base64')}`]],
  );
});

test('the certificate behind the proxy is checked by the name of the server', async (t) => {
  const { certificate, key } = await makeCertificate('api');
  const server = createSecureServer({ cert: certificate, key }, (_, response) => response.end('{}'));
  server.listen(0, HOST);
  await once(server, 'listening');
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  const proxy = await proxyTo(t, (server.address() as AddressInfo).port);
  const ask = async (name: string): Promise<number> => {
    const connection = { server: `https://${name}:6443`, proxy: proxy.url, authority: certificate };
    return (await clientOf(t, connection).raw('GET', '/')).status;
  };
  assert.equal(await ask(HOST_NAME), 200);
  await assert.rejects(ask('other.example'), /Cannot reach .*other\.example/);
});

test('a proxy that refuses is named, without its password', async (t) => {
  const proxy = await proxyTo(t);
  const client = clientOf(t, { server: 'https://api.example', proxy: proxy.url });
  await assert.rejects(
    client.raw('GET', '/'),
    /^(?!.*p%40ss).*The proxy 127.*api\.example:443: it answers 407/,
  );
});
