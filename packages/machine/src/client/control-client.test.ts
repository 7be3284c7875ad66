import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { controlClient, ControllerLost, NotRunning } from './control-client.ts';

test('each request has its own connection; a controller that exits is distinguished from an absent one', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-client-'));
  const path = join(folder, 'control');
  const client = controlClient(path);
  await assert.rejects(client.status(), NotRunning);
  let connections = 0;
  const server = createServer((request, response) => {
    if (request.url === '/status') response.end('{"name":"app"}');
    else request.socket.destroy();
  });
  server.on('connection', () => (connections += 1)).listen(path);
  try {
    await once(server, 'listening');
    for (let n = 0; n < 3; n += 1) assert.equal((await client.status())?.name, 'app');
    assert.equal(connections, 3);
    await assert.rejects(client.end(), ControllerLost);
  } finally {
    server.close();
    await rm(folder, { recursive: true, force: true });
  }
});
