/** What the proxy of a database does with open and new connections when health checks fail. HAProxy is real; each server only echoes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer as createAgent } from 'node:http';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { writeProxyFiles } from '../src/cluster/proxy-files.ts';
import { freePort } from '@holdfast/testing/free-port';
import { eventually, haproxyBinary, HOST } from '@holdfast/router/testing/haproxy';
import { startTool } from '../src/programs/tools.ts';

/** An agent's response to a path. `lost` fails that one check without a response. */
type Response = number | 'lost';

class Member {
  readonly responses: Record<string, Response[]> = { '/primary': [503], '/replica': [503] };
  checks = 0;

  /** The last response of a path is repeated. */
  next(url: string): Response {
    const queue = this.responses[url.split('?')[0] ?? ''] ?? [];
    if (url === '/primary') this.checks += 1;
    return (queue.length > 1 ? queue.shift() : queue[0]) ?? 503;
  }
}

async function startProxy(t: TestContext, edit = (config: string): string => config) {
  const scratch = await mkdtemp(join(tmpdir(), 'holdfast-proxy-'));
  t.after(() => rm(scratch, { recursive: true }));
  const portOf = async (server: Server): Promise<number> => {
    t.after(() => server.close());
    await once(server.listen(0, HOST), 'listening');
    return (server.address() as AddressInfo).port;
  };
  const one = new Member();
  const two = new Member();
  const members = Object.entries({ one, two }).map(async ([id, member]) => {
    const server = createServer((client) =>
      client.on('error', () => undefined).on('data', () => client.write(id)),
    );
    const agent = createAgent(({ url = '', socket }, response) => {
      const next = member.next(url);
      if (next === 'lost') socket.destroy();
      else response.writeHead(next).end();
    });
    return { id, host: HOST, port: await portOf(server), agentPort: await portOf(agent) };
  });
  const file = join(scratch, 'proxy.cfg');
  const writePort = await freePort();
  const readPort = await freePort();
  // No check times out by itself, however busy the machine is.
  const spec = { host: HOST, writePort, readPort, failoverTimeout: 600_000 };
  await writeProxyFiles(file, { ...spec, members: await Promise.all(members) });
  await writeFile(file, edit(await readFile(file, 'utf8')));
  startTool([await haproxyBinary(), '-db', '-f', file], { searchPath: '', scratch }, t.signal);
  return { one, two, writePort, readPort };
}

/** Returns the name of the server on this connection, or undefined if it is closed. */
function ping(socket: Socket): Promise<string | undefined> {
  if (socket.destroyed) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    socket.removeAllListeners('close');
    socket.once('data', (name) => resolve(String(name))).once('close', () => resolve(undefined));
    socket.write('?');
  });
}

/** Returns a connection that has reached the expected server, or was refused. */
async function reaching(port: number, expected: string | undefined): Promise<Socket> {
  let socket: Socket | undefined;
  await eventually(`a new connection reaches ${expected}`, async () => {
    socket?.destroy();
    socket = connect(port, HOST)
      .on('error', () => undefined)
      .unref();
    return (await ping(socket)) === expected;
  });
  return socket ?? assert.fail();
}

for (const [fall, expected] of [
  [2, 'one'],
  [1, undefined],
] as const)
  test(`one failed health check ${expected ? 'cuts no connection' : 'is caught cutting connections with fall 1'}`, async (t) => {
    const { one, writePort } = await startProxy(t, (config) =>
      fall === 1 ? config.replace(/fall \d/, 'fall 1') : config,
    );
    one.responses['/primary'] = [200];
    const open = await reaching(writePort, 'one');
    const { checks } = one;
    one.responses['/primary'] = ['lost', 200];
    await eventually('the checks go on', () => one.checks > checks + 2);
    assert.equal(await ping(open), expected);
  });

test('while two servers count as the primary no connection is made, and the old one then loses its own', async (t) => {
  const { one, two, writePort } = await startProxy(t);
  one.responses['/primary'] = [200];
  const old = await reaching(writePort, 'one');
  two.responses['/primary'] = [200];
  await reaching(writePort, undefined);
  one.responses['/primary'] = [503];
  await reaching(writePort, 'two');
  assert.equal(await ping(old), undefined);
});

test('a replica that falls behind gets no new connections, and keeps its open ones', async (t) => {
  const { one, two, readPort } = await startProxy(t);
  one.responses['/primary'] = [200];
  two.responses['/replica'] = [200];
  const query = await reaching(readPort, 'two');
  two.responses['/replica'] = [404];
  await reaching(readPort, 'one');
  const { checks } = one;
  await eventually('several more checks have passed', () => one.checks > checks + 6);
  assert.equal(await ping(query), 'two');
  two.responses['/replica'] = [503];
  await eventually('a replica that has stopped loses them', async () => (await ping(query)) === undefined);
});
