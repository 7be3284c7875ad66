/** Runs each change on one server, and finds out whether another server that repeats it ends up with the same tables. */
import { execFile } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { startGalera } from '@holdfast/migrator/testing/galera';
import { differingTables, independentDump, type Dump } from '../support/independent-dump.ts';
import { startMariadb, testAccounts, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { startReplicated } from '@holdfast/mariadb-ha/testing/replicated-mariadb';
import { CHANGES, ROWS, TABLE, type Change } from './changes.ts';

/** The outcome of each of the changes, in their order. */
export type Outcomes = readonly ('same' | 'differs' | 'refused')[];

/** The other server runs each change in a later second. */
const LAG_MS = 1_100;

export async function onReplication(): Promise<
  Record<'replica' | 'replay' | 'replay in another zone', Outcomes>
> {
  const servers = await startReplicated(['--binlog-format=ROW', '--slave-skip-errors=all']);
  try {
    const { primary, replica } = servers;
    const refused = await runAll(primary.urlOf(testAccounts.migrator));
    await delay(LAG_MS);
    await servers.catchUp();
    const position = await valueOf(primary.url(), 'SELECT @@gtid_binlog_pos');
    const waited = await valueOf(replica.url(), `SELECT MASTER_GTID_WAIT('${position}', 30)`);
    if (waited !== '0') throw new Error(`the replica did not catch up: ${replica.log()}`);
    const original = await independentDump(primary.url());
    const outcomes = (copy: Dump): Outcomes => outcomesOf(differingTables(original, copy), refused);
    return {
      replica: outcomes(await independentDump(replica.url())),
      replay: outcomes(await replayed(primary)),
      'replay in another zone': outcomes(await inTimeZone('JST-9', () => replayed(primary))),
    };
  } finally {
    await servers.close();
  }
}

export async function onGalera(): Promise<Outcomes> {
  await using cluster = await startGalera(2);
  const [first = '', second = ''] = cluster.adminUrls;
  await using paused = await connect(second);
  await paused.query('SET GLOBAL wsrep_auto_increment_control = OFF');
  await valueOf(first, 'SET GLOBAL wsrep_auto_increment_control = OFF');
  await paused.query('FLUSH TABLES WITH READ LOCK');
  const refused = await runAll(cluster.urls[0] ?? '');
  await delay(LAG_MS);
  await paused.query('UNLOCK TABLES');
  await paused.query('SET GLOBAL wsrep_sync_wait = 15');
  return outcomesOf(differingTables(await independentDump(first), await independentDump(second)), refused);
}

function outcomesOf(differing: readonly string[], refused: ReadonlySet<Change>): Outcomes {
  return CHANGES.map((change, at) => {
    if (differing.some((table) => table.split('_')[0] === `t${at}`)) return 'differs';
    return refused.has(change) ? 'refused' : 'same';
  });
}

/** Returns the changes that the server refused. */
async function runAll(url: string): Promise<Set<Change>> {
  const refused = new Set<Change>();
  for (const [at, change] of CHANGES.entries()) {
    const named = (sql: string): string => sql.replaceAll('$t', `t${at}`);
    await prepare(url, change, named);
    await using connection = await connect(url);
    if (change.session !== undefined) await connection.query(`SET ${change.session}`);
    await connection.query(named(change.sql)).catch((error: unknown) => {
      if (error instanceof Error && 'fatal' in error) throw new Error(change.sql, { cause: error });
      refused.add(change);
    });
  }
  return refused;
}

async function prepare(url: string, change: Change, named: (sql: string) => string): Promise<void> {
  await using slow = await connect(url);
  await using fast = await connect(url);
  await slow.query(named(change.isUnordered ? TABLE.replace(' PRIMARY KEY', '') : TABLE));
  await slow.query('BEGIN');
  await slow.query(named(ROWS[0]));
  await fast.query(named(ROWS[1]));
  await slow.query('COMMIT');
  for (const sql of change.before ?? []) await slow.query(named(sql));
}

/** Replays the binary log on a new server, as a restore does. */
async function replayed(primary: TestServer): Promise<Dump> {
  const { data } = primary.configuration.paths;
  const logs = (await readdir(data))
    .filter((name) => /-bin\.\d+$/.test(name))
    .map((name) => join(data, name));
  const run = promisify(execFile);
  const { stdout } = await run('mariadb-binlog', ['--no-defaults', '--database=app', ...logs], {
    encoding: 'buffer',
    maxBuffer: 2 ** 28,
  });
  const server = await startMariadb();
  try {
    const { user, password } = testAccounts.admin;
    const args = [
      '--no-defaults',
      '--force',
      '--binary-mode',
      '--skip-ssl',
      '-h127.0.0.1',
      `-P${server.port}`,
      `-u${user}`,
    ];
    const client = run('mariadb', args, { env: { ...process.env, MYSQL_PWD: password } });
    client.child.stdin?.end(stdout);
    await client;
    return await independentDump(server.url());
  } finally {
    await server.close();
  }
}

/** Servers inherit the zone from this process. */
async function inTimeZone<T>(zone: string, work: () => Promise<T>): Promise<T> {
  const { TZ: before } = process.env;
  process.env['TZ'] = zone;
  try {
    return await work();
  } finally {
    if (before === undefined) delete process.env['TZ'];
    else process.env['TZ'] = before;
  }
}

async function connect(url: string): Promise<Connection & AsyncDisposable> {
  const connection = await createConnection(connectionOptions(url));
  return Object.assign(connection, { [Symbol.asyncDispose]: () => connection.end() });
}

async function valueOf(url: string, sql: string): Promise<string> {
  await using connection = await connect(url);
  const [rows] = await connection.query<RowDataPacket[]>(sql);
  return String(Object.values(rows[0] ?? {})[0]);
}
