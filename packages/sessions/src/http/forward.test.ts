import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { hostAndPort } from '@holdfast/base/network';
import { forward } from './forward.ts';
import { DeadPeerDetector } from './dead-peers.ts';

async function listening(host: string, handler: RequestListener): Promise<Server & AsyncDisposable> {
  const server = createServer(handler).listen(0, host);
  await once(server, 'listening');
  return server;
}

function urlOf(server: Server): string {
  const { address, port } = server.address() as AddressInfo;
  return `http://${hostAndPort(address, port)}`;
}

for (const host of ['127.0.0.1', '::1'])
  test(`an owner at ${host} serves what another instance forwards`, async () => {
    await using owner = await listening(host, ({ url }, response) => response.end(`owner of ${url ?? ''}`));
    const agent = new Agent();
    const peers = new DeadPeerDetector();
    const to = { http: urlOf(owner), epoch: 1, token: 'secret', agent, peers };
    await using other = await listening('127.0.0.1', (request, response) =>
      forward(request, response, to, () => response.writeHead(503).end('the owner is not reached')),
    );
    const answer = await fetch(`${urlOf(other)}/mine`, { headers: { connection: 'close' } });
    assert.equal(await answer.text(), 'owner of /mine');
    peers.close();
  });

test('a read is held for the next owner only if it has not reached this one', async () => {
  const crashing = await listening('127.0.0.1', ({ socket }) => socket.destroy());
  const agent = new Agent();
  const peers = new DeadPeerDetector();
  const to = { http: urlOf(crashing), epoch: 1, token: 'secret', agent, peers };
  await using other = await listening('127.0.0.1', (request, response) =>
    forward(request, response, to, () => response.end('held')),
  );
  const read = (): Promise<Response> => fetch(urlOf(other), { headers: { connection: 'close' } });
  assert.equal((await read()).status, 502);
  await new Promise((resolve) => crashing.close(resolve));
  assert.equal(await (await read()).text(), 'held');
  peers.close();
});
