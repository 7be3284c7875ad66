/** Runs the tests of `mariadb-client-test`, each in a process of its own, because the program ends at the first failure. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { RowDataPacket } from 'mysql2/promise';
import { proxyRoutinesSql } from '../src/moving/routines.ts';
import { ACCOUNT, ProxiedServer } from './proxied-server.ts';

export type Way = 'directly' | 'through the proxy' | 'with moves';

export interface Outcome {
  readonly hasPassed: boolean;
  readonly output: string;
  readonly moves: number;
  /** The connections that the proxy has closed. The program reconnects by itself, so it may not notice them. */
  readonly closed: number;
  readonly logged: readonly string[];
}

/** The program creates this database, and drops it at its end. */
const DATABASE = 'client_test_db';
/** Most of the tests expect the defaults of MariaDB's own test runner. */
const SERVER_OPTIONS = [
  '--character-set-server=latin1',
  '--default-storage-engine=MyISAM',
  '--innodb-flush-log-at-trx-commit=0',
  '--debug-no-sync',
];
/** These read a table that an earlier test has left, which therefore runs before them in the same process. */
const PRECEDED_BY: Readonly<Record<string, string[]>> = {
  test_cursors_with_union: ['test_basic_cursors'],
  test_cursors_with_procedure: ['test_basic_cursors'],
};
const TEST_TIMEOUT_MS = 120_000;
/** A few tests repeat a command thousands of times. */
const MOST_MOVES_OF_A_TEST = 150;
const run = promisify(execFile);

export async function testNames(program: string): Promise<string[]> {
  const { stdout } = await run(program, ['--no-defaults', '--show-tests']);
  return stdout.slice(stdout.indexOf(':') + 1).match(/\S+/g) ?? [];
}

export async function runTests(
  program: string,
  names: readonly string[],
  way: Way,
): Promise<Map<string, Outcome>> {
  const outcomes = new Map<string, Outcome>();
  let proxied: ProxiedServer | undefined;
  try {
    for (const name of names) {
      proxied ??= await startServer();
      const outcome = await runTest(program, name, way, proxied);
      outcomes.set(name, outcome);
      if (outcome.hasPassed) continue;
      // A test that has failed may leave tables, accounts and global settings behind.
      await proxied.close();
      proxied = undefined;
    }
  } finally {
    await proxied?.close();
  }
  return outcomes;
}

async function startServer(): Promise<ProxiedServer> {
  const proxied = await ProxiedServer.start(SERVER_OPTIONS);
  const { admin } = proxied;
  const [accounts] = await admin.query<RowDataPacket[]>('SELECT Host FROM mysql.user WHERE User = ?', [
    ACCOUNT.user,
  ]);
  for (const account of accounts)
    await admin.query('GRANT ALL ON *.* TO ?@? WITH GRANT OPTION', [ACCOUNT.user, account['Host']]);
  for (const sql of ["SET GLOBAL sql_mode = ''", 'CREATE DATABASE test', ...proxyRoutinesSql([DATABASE])])
    await admin.query(sql);
  return proxied;
}

async function runTest(program: string, name: string, way: Way, proxied: ProxiedServer): Promise<Outcome> {
  const { server, proxy, logged } = proxied;
  const relay = way === 'with moves' ? await movingRelay(proxied) : undefined;
  const ownPort = way === 'directly' ? server.port : proxied.port;
  const port = relay === undefined ? ownPort : (relay.address() as AddressInfo).port;
  const options = [
    '--no-defaults',
    '--host=127.0.0.1',
    `--port=${port}`,
    // A test that asks for a socket must neither get around the proxy nor find another server.
    `--socket=${join(server.folder, 'none.sock')}`,
    `--user=${ACCOUNT.user}`,
    `--password=${ACCOUNT.password}`,
    `--vardir=${server.folder}`,
  ];
  const env = { MYSQL_TMP_DIR: server.folder, MYSQL_TCP_PORT: String(port) };
  const before = proxy.counts.events;
  const limits = { timeout: TEST_TIMEOUT_MS, maxBuffer: Infinity };
  const result = await new Promise<Pick<Outcome, 'hasPassed' | 'output'>>((resolve) => {
    execFile(
      program,
      [...options, ...(PRECEDED_BY[name] ?? []), name],
      { cwd: server.folder, env, ...limits },
      (error, stdout, stderr) => resolve({ hasPassed: error === null, output: stdout + stderr }),
    );
  });
  relay?.close();
  const { moved, closed } = proxy.counts.events;
  return { ...result, moves: moved - before.moved, closed: closed - before.closed, logged: logged.splice(0) };
}

/** Makes a planned move before it passes on a command. Most tests take milliseconds, so a timer would miss them. */
async function movingRelay(proxied: ProxiedServer): Promise<Server> {
  let moves = 0;
  // All connections share one queue, so that their commands stay in order and moves do not overlap.
  let queue = Promise.resolve();
  const relay = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ host: '127.0.0.1', port: proxied.port, noDelay: true });
    let isAnswered = false;
    upstream.on('data', (bytes) => {
      isAnswered = true;
      client.write(bytes);
    });
    client.on('data', (bytes: Buffer) => {
      // The first packet of a command has the sequence number 0.
      const isMoved = isAnswered && bytes[3] === 0 && moves++ < MOST_MOVES_OF_A_TEST;
      isAnswered = false;
      queue = queue.then(() => (isMoved ? proxied.move() : undefined)).then(() => void upstream.write(bytes));
    });
    upstream.on('error', () => undefined).on('close', () => client.end());
    client.on('error', () => undefined).on('close', () => void queue.then(() => upstream.end()));
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  return relay;
}
