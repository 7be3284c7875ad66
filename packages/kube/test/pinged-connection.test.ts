/** A pod's client against an HTTP/2 server, behind a relay that can make connections die silently, as a lost API server does. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  createServer,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type ServerHttp2Session,
} from 'node:http2';
import { connect, createServer as createRelay, type AddressInfo, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { KubeClient } from '../src/kube-client.ts';
import { KubeUnreachable } from '../src/kube-error.ts';
import { RESOURCE_TYPES } from '../src/kube-object.ts';

const REF = { namespace: 'shop', name: 'lease' };

async function behindRelay(
  t: TestContext,
  answer: (request: Http2ServerRequest, response: Http2ServerResponse) => unknown,
) {
  const sessions: ServerHttp2Session[] = [];
  const server = createServer(answer).on('session', (session) => sessions.push(session));
  const sockets: Socket[] = [];
  /** The number of new connections that lead to a dead server. */
  const next = { dead: 0 };
  const relay = createRelay((near) => {
    sockets.push(near.on('error', () => undefined));
    if (next.dead-- > 0) return;
    const far = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => undefined);
    sockets.push(far);
    near.pipe(far).pipe(near);
  });
  await Promise.all([server, relay].map((one) => once(one.listen(0, '127.0.0.1'), 'listening')));
  const address = `http://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const connection = {
    server: address,
    namespace: 'shop',
    isInCluster: true,
    credentials: async () => ({ token: 'secret' }),
  };
  const client = new KubeClient(connection, { userAgent: 'test', manager: 'test' });
  const stop = (): void => {
    for (const socket of sockets) socket.destroy();
    relay.close();
    server.close();
  };
  t.after(() => {
    client.close();
    stop();
  });
  const silence = (): void => {
    for (const socket of sockets) socket.unpipe();
  };
  return { client, sessions, next, silence, stop };
}

const withObject = (_: Http2ServerRequest, response: Http2ServerResponse): unknown =>
  response.end(JSON.stringify({ metadata: REF }));

test('a dead connection ends its watch and its write, and a read goes on with a server that responds', async (t) => {
  const { client, next, silence } = await behindRelay(t, (request, response) =>
    request.url === '/watch' ? response.write('event') : withObject(request, response),
  );
  const watch = client.stream('/watch');
  await watch.next();
  silence();
  next.dead = 2;
  const isGivenUp = (error: unknown): boolean =>
    error instanceof KubeUnreachable && /stopped responding/.test(error.message);
  const [read] = await Promise.all([
    client.get(RESOURCE_TYPES.ConfigMap, REF),
    assert.rejects(watch.next(), isGivenUp),
    assert.rejects(client.mergePatch(RESOURCE_TYPES.ConfigMap, REF, {}), isGivenUp),
  ]);
  assert.deepEqual(read, { metadata: REF });
});

test('a write that takes longer than several pings succeeds, and is sent once', async (t) => {
  const received: unknown[] = [];
  const { client } = await behindRelay(t, async (request, response) => {
    received.push([request.headers.authorization, String(Buffer.concat(await request.toArray()))]);
    for (let pings = 0; pings < 3; pings += 1) await once(request.stream.session ?? assert.fail(), 'ping');
    withObject(request, response);
  });
  await client.mergePatch(RESOURCE_TYPES.ConfigMap, REF, { data: { a: 'é' } });
  assert.deepEqual(received, [['Bearer secret', '{"data":{"a":"é"}}']]);
});

test('a server that shuts down finishes its requests, and later ones get a new connection', async (t) => {
  const { client, sessions } = await behindRelay(t, (request, response) => {
    request.stream.session?.close();
    withObject(request, response);
  });
  for (let count = 0; count < 3; count += 1) await client.mergePatch(RESOURCE_TYPES.ConfigMap, REF, {});
  assert.ok(sessions.length >= 3);
});

test('a refused connection is an error that names the cause', async (t) => {
  const { client, stop } = await behindRelay(t, withObject);
  stop();
  await assert.rejects(
    client.get(RESOURCE_TYPES.ConfigMap, REF),
    /Cannot reach the Kubernetes API server.*ECONNREFUSED/,
  );
});
