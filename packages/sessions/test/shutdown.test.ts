/** Tests the shutdown of a service that closes only its own server. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Agent, get, type IncomingMessage, createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import type { AddressInfo } from 'node:net';
import { text, buffer } from 'node:stream/consumers';
import type { Duplex } from 'node:stream';
import { createSessions } from '../src/index.ts';
import { PREVIEW_MARK } from '../src/protocol/preview.ts';
import { encoded, nextTable, NO_TABLE } from './support/table.ts';
import { setImmediate } from 'node:timers/promises';

const SERVICE = `
import { createServer } from 'node:http';
import { createSessions } from ${JSON.stringify(new URL('../src/index.ts', import.meta.url).href)};
const participation = { instance: 'a-1', host: '127.0.0.1', port: 0, token: 'secret' };
const key = { kind: 'header', name: 'x-user' };
const sessions = createSessions({}, { key, idleMs: 60_000, drainMs: 5_000, participation });
const server = createServer(sessions.serve((_, response) => response.end())).listen(0, '127.0.0.1');
process.once('SIGTERM', () => sessions.left().then(() => server.close()));
await sessions.ready;
console.log(sessions.port);
`;

test('a process exits by itself after handing off its sessions, also while the controller keeps a connection', async (t) => {
  const child = spawn(process.execPath, ['--input-type=module', '-e', SERVICE], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.after(() => child.kill('SIGKILL'));
  const [port] = (await once(createInterface(child.stdout), 'line')) as [string];
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  const headers = { authorization: 'Bearer secret' };
  const [response] = (await once(
    get({ host: '127.0.0.1', port, path: '/state', agent, headers }),
    'response',
  )) as [IncomingMessage];
  await once(response.resume(), 'end');
  assert.equal(response.statusCode, 200);
  child.kill('SIGTERM');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});

test('a request that crashes its instance gets a response, so that no browser or proxy repeats it', async (t) => {
  const crashing = `import { createServer } from 'node:http';
    import { createSessions } from ${JSON.stringify(new URL('../src/index.ts', import.meta.url).href)};
    const sessions = createSessions({}, { key: { kind: 'header', name: 'x-user' }, idleMs: 60_000, drainMs: 0 });
    const server = createServer(sessions.serve(() => void setImmediate(() => { throw new Error('bug'); })));
    server.listen(0, '127.0.0.1', () => console.log(String(server.address().port)));`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', crashing]);
  t.after(() => child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  const [port] = (await once(createInterface(child.stdout), 'line')) as [string];
  assert.equal((await fetch(`http://127.0.0.1:${port}`, { headers: { 'x-user': 'ann' } })).status, 502);
  assert.deepEqual(await exited, [1, null]);
});

test("a canary's shutdown finishes a preview request, and closes a preview's WebSocket with 1012", async (t) => {
  const participation = { instance: 'a-2', host: '127.0.0.1', port: 0, token: 'secret' };
  const key = { kind: 'header', name: 'x-user' } as const;
  const sessions = createSessions<string>({}, { key, idleMs: 60_000, drainMs: 600_000, participation });
  const server = createServer(
    sessions.serve(async (_, response, session) => {
      response.flushHeaders();
      await once(server, 'finish');
      response.end(await session?.get());
    }),
  );
  server.on(
    'upgrade',
    sessions.serveUpgrade((_, socket, { session }) => {
      void session
        ?.set('scratch')
        .then(() =>
          socket.write(
            'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
          ),
        );
    }),
  );
  t.after(() => [sessions.close(), server.close()]);
  await Promise.all([sessions.ready, once(server.listen(0, '127.0.0.1'), 'listening')]);
  const url = `http://127.0.0.1:${sessions.port}`;
  const table = nextTable(NO_TABLE, [{ id: 'a-1', incarnation: 'old', url, http: url }], {
    seat: () => ({ owner: 'old', second: undefined }),
  });
  const body = JSON.stringify(encoded(table));
  assert.ok(
    (await fetch(`${url}/table`, { method: 'PUT', headers: { authorization: 'Bearer secret' }, body })).ok,
  );
  const preview = (more: object) =>
    get(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {
      headers: { 'x-user': 'tester', [PREVIEW_MARK.header]: PREVIEW_MARK.value, ...more },
    });
  const [, socket] = (await once(preview({ connection: 'upgrade', upgrade: 'websocket' }), 'upgrade')) as [
    unknown,
    Duplex,
  ];
  const [response] = (await once(preview({}), 'response')) as [IncomingMessage];
  const left = sessions.left();
  assert.equal(await Promise.race([left, setImmediate('waiting')]), 'waiting');
  server.emit('finish');
  assert.equal(await text(response), 'scratch');
  await left;
  assert.equal((await buffer(socket)).readUInt16BE(2), 1012);
});
