/**
 * Tests a proxy that has just started, before any agent has responded. HAProxy is real, and each server only sends its
 * name.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer as createAgent } from 'node:http';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { RuntimeSocket } from '@holdfast/base/haproxy';
import { addressCommands, type ProxySpec } from '../src/cluster/proxy-config.ts';
import { writeProxyFiles } from '../src/cluster/proxy-files.ts';
import { freePort } from '@holdfast/testing/free-port';
import { eventually, haproxyBinary, HOST } from '@holdfast/router/testing/haproxy';
import { startTool } from '../src/programs/tools.ts';

const PRIMARY = 'db-2';
const NOBODY = '';

for (const [where, isTold] of [
  ['on a machine', false],
  ['in a pod', true],
] as const) {
  test(`${where} the write address routes nowhere until an agent has reported that it is the primary`, async (t) => {
    const { reached, letAgentsAnswer } = await startProxy(t, { isTold, callsDown: true });
    assert.equal(await reached(), NOBODY);
    letAgentsAnswer();
    await eventually('the primary is reached', async () => (await reached()) === PRIMARY);
    assert.deepEqual([await reached(), await reached()], [PRIMARY, PRIMARY]);
  });

  test(`${where} a proxy that does not mark its servers down is caught routing to a replica`, async (t) => {
    const { reached } = await startProxy(t, { isTold, callsDown: false });
    assert.ok([await reached(), await reached()].includes('db-1'));
  });
}

interface StartedProxy {
  /** Returns the server that a new connection to the write address reaches. */
  readonly reached: () => Promise<string | undefined>;
  readonly letAgentsAnswer: () => void;
}

async function startProxy(
  t: TestContext,
  { isTold, callsDown }: { readonly isTold: boolean; readonly callsDown: boolean },
): Promise<StartedProxy> {
  const scratch = await mkdtemp(join(tmpdir(), 'holdfast-proxy-'));
  t.after(() => rm(scratch, { recursive: true }));
  const file = join(scratch, 'proxy.cfg');
  const socket = join(scratch, 'proxy.sock');
  const answers = Promise.withResolvers<void>();
  const members = await Promise.all(['db-1', PRIMARY].map((id) => startMember(t, id, answers.promise)));
  const writePort = await freePort();
  const readPort = await freePort();
  await writeProxyFiles(file, { host: HOST, writePort, readPort, members, ...(isTold ? { socket } : {}) });
  // The first checks last for as long as the test wants, however busy the machine is.
  const config = (await readFile(file, 'utf8')).replaceAll(/(timeout check|timeout connect) \w+/g, '$1 10m');
  const trusting = config
    .replace('from-file global', 'from-file none')
    .replace(/ *tcp-request connection reject.*\n/, '');
  await writeFile(file, callsDown ? config : trusting);
  startTool([await haproxyBinary(), '-db', '-f', file], { searchPath: '', scratch }, t.signal);
  const reached = (): Promise<string | undefined> => text(connect(writePort, HOST)).catch(() => undefined);
  await eventually('the proxy listens', async () => (await reached()) !== undefined);
  const commands = members
    .flatMap((member) => addressCommands(member))
    .filter((one) => callsDown || !one.endsWith('health down'));
  if (isTold) await new RuntimeSocket(socket).ask(commands.join('; '));
  return { reached, letAgentsAnswer: answers.resolve };
}

async function startMember(
  t: TestContext,
  id: string,
  answers: Promise<void>,
): Promise<ProxySpec['members'][number]> {
  const portOf = async (server: Server): Promise<number> => {
    t.after(() => server.close());
    await once(server.listen(0, HOST), 'listening');
    return (server.address() as AddressInfo).port;
  };
  const server = createServer((client) => client.on('error', () => undefined).end(id));
  const agent = createAgent((_, response) => {
    void answers.then(() => response.writeHead(id === PRIMARY ? 200 : 503).end());
  });
  return { id, host: HOST, port: await portOf(server), agentPort: await portOf(agent) };
}
