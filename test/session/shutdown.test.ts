/** Tests the shutdown of a service that closes only its own server. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Agent, get, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { test } from 'node:test';

const SERVICE = `
import { createServer } from 'node:http';
import { createSessions } from ${JSON.stringify(new URL('../../src/session/index.ts', import.meta.url).href)};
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
