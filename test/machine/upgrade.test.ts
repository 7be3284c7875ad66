/** What an earlier version has started and written down is taken over while it runs. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { AppFolder, killNow, VERB_TIMEOUT_MS } from '../support/app-folder.ts';
import { eventually } from '../support/haproxy.ts';
import { checkOut, RELEASED } from '../support/released.ts';
import { services } from '../support/services.ts';
import { statusWhen } from '../machine-services/support.ts';
import { callAll, connectToDatabase } from './support.ts';
import { think } from '../support/think.ts';

/** The last one whose servers spoke in the clear. */
const UNENCRYPTED = '8d9cc8c';

const file = `name: app
services:
  counter:
    run: ${JSON.stringify(services.counter)}
    stateful: { key: { header: x-user } }
    instances: { min: 1 }
routes: { /: counter }
database: { topology: single, memory: 16Mi }
`;

test('what the first release runs goes on under this version, which looks after it from then on', async (t) => {
  await using released = await checkOut(RELEASED);
  if (released === undefined) return t.skip(`this clone lacks the commit ${RELEASED}: git fetch --unshallow`);
  await using app = await AppFolder.create(file);
  const timeout = VERB_TIMEOUT_MS;
  const up = [released.program, 'up', '--detach'];
  execFileSync(process.execPath, up, { cwd: app.path, timeout, stdio: 'pipe' });
  const before = app.pids();
  assert.deepEqual(Object.keys(before).toSorted(), ['counter-1', 'database', 'router']);
  const port = await app.routerPort();
  await callAll(port, ['ann']);
  await addEntry(app, 1);
  for (const { pid, id, command } of app.processes())
    if (id === undefined && command.includes(released.program)) killNow(pid);

  await app.must('up', '--detach');
  assert.deepEqual(app.pids(), before);
  assert.equal((await callAll(port, ['ann'])).get('ann')?.calls, 2);
  assert.equal(await addEntry(app, 2), 2);

  await app.edit(
    'routes:',
    `  more: { run: ${JSON.stringify(services.accountant)}, instances: { min: 1 } }\nroutes:`,
  );
  await app.must('up', '--detach');
  const { 'more-1': more, ...others } = app.pids();
  assert.deepEqual(others, before);
  const joined = (await app.status()).services.find(({ name }) => name === 'more')?.instances[0];
  assert.deepEqual([joined?.pid, joined?.failures], [more, 0], 'it had its account when it came');

  killNow(before['database'] ?? 0);
  await statusWhen(app, 'another server runs', ({ database: { state, pid } }) => {
    return state === 'ready' && pid !== before['database'];
  });
  assert.equal(await addEntry(app, 3), 3);
  await app.must('down');
  await app.requireEnded();
});

test('servers that copy each other without a certificate get one while they run, and lose no write', async (t) => {
  await using released = await checkOut(UNENCRYPTED);
  if (released === undefined)
    return t.skip(`this clone lacks the commit ${UNENCRYPTED}: git fetch --unshallow`);
  await using app = await AppFolder.create(
    file.replace('topology: single, memory: 16Mi', 'topology: replication, memory: 32Mi'),
  );
  const timeout = VERB_TIMEOUT_MS;
  execFileSync(process.execPath, [released.program, 'up', '--detach'], {
    cwd: app.path,
    timeout,
    stdio: 'pipe',
  });
  const isWell = async (): Promise<boolean> => (await app.run(['database', 'status'])).code === 0;
  const noted = ['database', 'database-2', 'database-3'].map((id) =>
    join(app.state.database, `${id}.identity`),
  );
  // There is a standby before the third server has its copy of the data.
  await eventually('all servers have started', async () => noted.every(existsSync) && (await isWell()));
  assert.ok(!noted.some(speaksEncrypted));
  const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
  for (const { pid, id, command } of app.processes())
    if (id === undefined && command.includes(released.program)) killNow(pid);

  const over = new AbortController();
  const written = keepWriting(url, AbortSignal.any([over.signal, t.signal]));
  await app.must('up', '--detach');
  await eventually('all have the certificate', async () => noted.every(speaksEncrypted) && (await isWell()));
  over.abort();
  const acknowledged = await written;
  assert.ok(acknowledged.length > 0);
  await using connection = await connectToDatabase(app);
  const [rows] = await connection.query<RowDataPacket[]>('SELECT n FROM entry');
  const kept = new Set(rows.map((row) => Number(row['n'])));
  assert.deepEqual(
    acknowledged.filter((n) => !kept.has(n)),
    [],
  );
  await app.must('down');
  await app.requireEnded();
});

function speaksEncrypted(identityFile: string): boolean {
  return (JSON.parse(readFileSync(identityFile, 'utf8')) as { isEncrypted?: boolean }).isEncrypted === true;
}

/** One entry after the other, as a client without special rights. @returns those that were acknowledged */
async function keepWriting(url: string, signal: AbortSignal): Promise<number[]> {
  const acknowledged: number[] = [];
  for (let n = 1; !signal.aborted; n += 1) {
    await write(url, n).then(
      () => acknowledged.push(n),
      () => delay(50),
    );
    await think(1);
  }
  return acknowledged;
}

async function write(url: string, entry: number): Promise<void> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  try {
    await connection.query('CREATE TABLE IF NOT EXISTS entry (n INT PRIMARY KEY)');
    await connection.query('INSERT INTO entry VALUES (?)', [entry]);
  } finally {
    connection.destroy();
  }
}

/** @returns how many there are then */
async function addEntry(app: AppFolder, entry: number): Promise<number> {
  await using connection = await connectToDatabase(app);
  await connection.query('CREATE TABLE IF NOT EXISTS entry (n INT PRIMARY KEY)');
  await connection.query('INSERT INTO entry VALUES (?)', [entry]);
  const [rows] = await connection.query('SELECT n FROM entry');
  return (rows as unknown[]).length;
}
