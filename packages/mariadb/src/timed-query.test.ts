import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { promisify } from 'node:util';
import type { Connection } from 'mysql2/promise';
import { timedQuery } from './timed-query.ts';

const answering = (answer: Promise<unknown>): Connection =>
  ({ query: () => answer }) as unknown as Connection;
const silent = answering(new Promise(() => undefined));

test('a query returns, or fails on its timeout or when its connection closes', async () => {
  const rows = [{ one: 1 }];
  const question = { sql: 'SELECT 1 AS one', timeout: 60_000 };
  assert.deepEqual(await timedQuery(answering(Promise.resolve([rows])), question), rows);
  await assert.rejects(timedQuery(silent, { ...question, timeout: 1 }), /no response within 1 ms/);
  const closing = new AbortController();
  const asked = timedQuery(silent, { ...question, closed: closing.signal });
  closing.abort();
  await assert.rejects(asked, { message: 'the connection was closed', fatal: true });
  assert.ok(!process.getActiveResourcesInfo().includes('Timeout'), 'nothing keeps the process alive');
});

test('a server that does not respond keeps no process alive', async (t) => {
  const script = `import { createConnection } from 'mysql2';
    import { timedQuery } from '${new URL('timed-query.ts', import.meta.url).href}';
    const connection = createConnection({ host: '127.0.0.1', port: process.argv[1], connectTimeout: 0 }).promise();
    await timedQuery(connection, { sql: 'DO 1', timeout: 50 }).catch(({ message }) => console.log(message));
    connection.destroy();`;
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.unref()).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const args = ['--input-type=module', '-e', script, String((server.address() as AddressInfo).port)];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 60_000 });
  assert.match(stdout, /no response/);
});
