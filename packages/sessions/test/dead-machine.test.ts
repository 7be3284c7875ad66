/** Tests forwarded requests whose owner's host dies silently, or whose owner is only paused. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, createServer, request as httpRequest, type IncomingMessage } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { afterEach, test } from 'node:test';
import { forward, forwardUpgrade } from '../src/http/forward.ts';
import { DeadPeerDetector } from '../src/http/dead-peers.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { ask } from '@holdfast/router/testing/load';
import { FarInstance } from '@holdfast/kubernetes/testing/router/far-instance';

let resources = new AsyncDisposableStack();
afterEach(async () => {
  await resources.disposeAsync();
  resources = new AsyncDisposableStack();
});

async function farInstance(name: string, number: number): Promise<FarInstance> {
  const instance = new FarInstance(name, number);
  resources.defer(() => instance.close());
  return instance.start();
}

/** Starts a server that forwards every request, and returns its port. */
async function forwarding(to: FarInstance): Promise<number> {
  const agent = new Agent({ keepAlive: true });
  const peers = new DeadPeerDetector();
  const http = `http://${to.host}:${to.port}`;
  const forwarding = { http, epoch: 1, token: 'a token', agent, peers };
  const server = createServer((request, response) =>
    forward(request, response, forwarding, () => response.writeHead(503).end('not reached')),
  )
    .on('upgrade', (request, socket, head) => forwardUpgrade(request, { socket, head }, forwarding))
    .listen(0, '127.0.0.1');
  await once(server, 'listening');
  resources.defer(async () => {
    agent.destroy();
    peers.close();
    server.closeAllConnections();
    server.close();
    await once(server, 'close');
  });
  return (server.address() as AddressInfo).port;
}

test('a request forwarded to a dead host fails soon, and one at a paused instance continues', async () => {
  const dead = await farInstance('login-a', 40);
  const frozen = await farInstance('login-b', 41);
  const toDead = await forwarding(dead);
  const toFrozen = await forwarding(frozen);
  for (const [port, { name }] of [
    [toDead, dead],
    [toFrozen, frozen],
  ] as const)
    assert.equal((await ask(port, {})).body, name);
  frozen.signal('SIGSTOP');
  await dead.die();
  const waits = ask(toFrozen, {});
  let unheard = 0;
  void ask(toDead, {}).then(({ status }) => (unheard = status));
  await eventually('what was never heard is over', () => unheard !== 0);
  assert.equal(unheard, 502, 'even a read is not repeated, because it may have arrived');
  frozen.signal('SIGCONT');
  assert.equal((await waits).body, frozen.name);
});

async function webSocket(port: number): Promise<Socket> {
  const headers = { connection: 'Upgrade', upgrade: 'websocket' };
  const [, socket] = (await once(httpRequest({ port, headers }).end(), 'upgrade')) as [
    IncomingMessage,
    Socket,
  ];
  resources.defer(() => void socket.destroy());
  return socket;
}

async function comesBack(socket: Socket): Promise<void> {
  const back = once(socket, 'data');
  socket.write('hello');
  assert.equal(String((await back)[0]), 'hello');
}

test('a WebSocket and an upload to a dead host fail soon, and a WebSocket at a paused instance continues', async () => {
  const dead = await farInstance('login-a', 42);
  const frozen = await farInstance('login-b', 43);
  // Each case has its own server, so that no other connection reveals the host's state.
  const lost = await webSocket(await forwarding(dead));
  const kept = await webSocket(await forwarding(frozen));
  const upload = httpRequest({ port: await forwarding(dead), method: 'POST', path: '/login/hold' });
  upload.write('the first part');
  await comesBack(lost);
  await comesBack(kept);
  frozen.signal('SIGSTOP');
  await dead.die();
  // With unacknowledged data the kernel sends no keep-alive probes, and retransmits for minutes.
  lost.write('hello?');
  const sending = setInterval(() => upload.write('another part'), 20);
  resources.defer(() => clearInterval(sending));
  const [answer] = await Promise.all([once(upload, 'response'), once(lost, 'close')]);
  assert.equal((answer[0] as IncomingMessage).statusCode, 502);
  upload.destroy();
  frozen.signal('SIGCONT');
  await comesBack(kept);
});
