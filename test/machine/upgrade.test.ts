/** This version adopts the running processes and stored state of earlier releases. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { controllerBuild } from '../../src/client/machine/control-client.ts';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { environmentOf } from '../../src/platform/machine/state/lock-holder.ts';
import { controlSocket } from '../../src/platform/machine/state/state-folder.ts';
import { version } from '../../src/base/own-build.ts';
import { AppFolder, killNow, VERB_TIMEOUT_MS } from '../support/app-folder.ts';
import { eventually } from '../support/haproxy.ts';
import { checkOut, copyOfProgram, RELEASED, UNSTAMPED, UNVERSIONED } from '../support/released.ts';
import { services } from '../support/services.ts';
import { soak } from '../support/soak.ts';
import { statusWhen } from '../machine-services/support.ts';
import { callAll, connectToDatabase } from './support.ts';
import { think } from '../support/think.ts';

/** The last commit whose database servers communicated unencrypted. */
const UNENCRYPTED = '8d9cc8c';

const file = `name: app
services:
  counter:
    run: ${JSON.stringify(services.counter)}
    stateful: { key: { header: x-user } }
    instances: { min: 1 }
    env: { GREETING: { from: UPGRADE_GREETING } }
routes: { /: counter }
database: { topology: single, memory: 16Mi }
`;

const USERS = Array.from({ length: 12 }, (_, index) => `user-${index}`);
const env = { ...process.env, UPGRADE_GREETING: 'hello' };

function runWith(program: string, app: AppFolder, args: readonly string[]): void {
  execFileSync(process.execPath, [program, ...args], {
    cwd: app.path,
    timeout: VERB_TIMEOUT_MS,
    stdio: 'pipe',
    env,
  });
}

test('an application started by the first release keeps running, and this version manages it from then on', async (t) => {
  await using released = await checkOut(RELEASED);
  if (released === undefined) return t.skip(`this clone lacks the commit ${RELEASED}: git fetch --unshallow`);
  await using app = await AppFolder.create(file);
  runWith(released.program, app, ['up', '--detach']);
  const port = await app.routerPort();
  await callAll(port, USERS);
  // Half of the users now stay with the first instance by their sticky sessions alone.
  runWith(released.program, app, ['scale', 'counter=2']);
  const before = app.pids();
  assert.deepEqual(Object.keys(before).toSorted(), ['counter-1', 'counter-2', 'database', 'router']);
  await addEntry(app, 1);
  const mismatch = `controller is Holdfast 0.1.0 or 0.2.0, and this CLI is ${version()}`;
  assert.ok((await app.must('status')).stderr.includes(mismatch));

  await app.edit('env: {', 'env: { KEY: { file: missing.txt },');
  assert.equal((await app.run(['up', '--detach'])).code, 2);
  const doctor = await app.run(['doctor']);
  assert.ok(
    doctor.code === 1 && doctor.stdout.includes(mismatch),
    'a controller stays when its successor could not start',
  );
  await app.edit(' KEY: { file: missing.txt },', '');

  // Two at once, from shells that lack the variable that the file takes from them.
  const both = await Promise.all([app.must('up', '--detach'), app.must('up', '--detach')]);
  assert.ok(both.some(({ stderr }) => stderr.includes(mismatch)));
  // The server restarts once, without `innodb_rollback_on_timeout`.
  assert.notEqual(app.pids()['database'], before['database']);
  before['database'] = app.pids()['database'] ?? assert.fail();
  assert.deepEqual(app.pids(), before);
  assert.equal((await app.must('status')).stderr, '');
  for (const { calls, instance } of (await callAll(port, USERS)).values())
    assert.deepEqual([instance, calls], ['counter-1', 2]);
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

soak('servers that replicate without a certificate get one while they run, and lose no write', async (t) => {
  await using released = await checkOut(UNENCRYPTED);
  if (released === undefined)
    return t.skip(`this clone lacks the commit ${UNENCRYPTED}: git fetch --unshallow`);
  await using app = await AppFolder.create(
    file.replace('topology: single, memory: 16Mi', 'topology: replication, memory: 32Mi'),
  );
  runWith(released.program, app, ['up', '--detach']);
  const isWell = async (): Promise<boolean> => (await app.run(['database', 'status'])).code === 0;
  const noted = ['database', 'database-2', 'database-3'].map((id) =>
    join(app.state.database, `${id}.identity`),
  );
  // There is a standby before the third server has its copy of the data.
  await eventually('all servers have started', async () => noted.every(existsSync) && (await isWell()));
  assert.ok(!noted.some(speaksEncrypted));
  const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();

  const over = new AbortController();
  const written = keepWriting(url, AbortSignal.any([over.signal, t.signal]));
  await app.must('up', '--detach');
  await eventually('all have the certificate', async () => noted.every(speaksEncrypted) && (await isWell()));
  over.abort();
  await assertKept(app, await written);
  await app.must('down');
  await app.requireEnded();
});

test('up replaces other code of the same version, also in the foreground, and never a newer version', async () => {
  await using other = await copyOfProgram();
  await using app = await AppFolder.create(`${file}ledger: { store: database }\n`, {
    env: { UPGRADE_GREETING: 'hello' },
  });
  await other.change({ description: 'other code' });
  const foreground = spawn(process.execPath, [other.program, 'up'], { cwd: app.path, stdio: 'ignore', env });
  const exited = once(foreground, 'exit');
  await eventually('it is ready', async () => (await app.status().catch(() => undefined))?.state === 'ready');
  const { ledger, ...before } = app.pids();

  const { stderr } = await app.must('up');
  await exited;
  assert.match(stderr, /Replacing the controller.*\(code \w+\).*ran in a terminal[^]*✔ ledger/);
  const { ledger: restarted, ...after } = app.pids();
  assert.deepEqual(after, before);
  assert.ok(restarted !== undefined && restarted !== ledger, 'the ledger runs the new code');
  await assertSameEnvironment(app, ['DATABASE_HOST', 'LEDGER_URL']);

  await other.change({ version: '99.0.0' });
  runWith(other.program, app, ['up', '--detach']);
  const refused = await app.run(['up', '--detach']);
  assert.equal(refused.code, 2);
  assert.match(refused.stderr, /controller is Holdfast 99\.0\.0.*does not replace a newer/);
  assert.equal((await controllerBuild(controlSocket(app.state)))?.version, '99.0.0');
  await app.must('down');
  await app.requireEnded();
});

for (const commit of [UNSTAMPED, UNVERSIONED])
  soak(`up moves the agents and the ledger of ${commit} to this code, and loses no write`, async (t) => {
    await using released = await checkOut(commit);
    if (released === undefined) return t.skip(`this clone lacks the commit ${commit}: git fetch --unshallow`);
    const several = file.replace('topology: single, memory: 16Mi', 'topology: replication, memory: 32Mi');
    await using app = await AppFolder.create(`${several}ledger: { store: database }\n`, {
      env: { UPGRADE_GREETING: 'hello' },
    });
    runWith(released.program, app, ['up', '--detach']);
    await eventually('there is a standby', async () => (await app.run(['database', 'status'])).code === 0);
    const instance = app.pids()['counter-1'];
    const over = new AbortController();
    const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
    const written = keepWriting(url, AbortSignal.any([over.signal, t.signal]));
    await app.must('up', '--detach');
    await eventually(
      'no old code runs',
      () => !app.processes().some(({ command }) => command.includes(released.program)),
    );
    await statusWhen(app, 'all is ready', ({ state }) => state === 'ready');
    over.abort();
    await assertKept(app, await written);
    assert.equal(app.pids()['counter-1'], instance);
    await assertSameEnvironment(app, ['DATABASE_READ_URL', 'LEDGER_URL']);
    await app.must('down');
    await app.requireEnded();
  });

/** `run` has all that an instance has, except what names the process. @param including must be among it */
async function assertSameEnvironment(app: AppFolder, including: readonly string[]): Promise<void> {
  const { stdout } = await app.must(
    'run',
    'counter',
    '--',
    process.execPath,
    '-p',
    'JSON.stringify(process.env)',
  );
  const given = JSON.parse(stdout) as Record<string, string>;
  const instance = environmentOf(app.pids()['counter-1'] ?? 0);
  const names = Object.keys(instance).filter((name) => /^(DATABASE|LEDGER|ROUTER)_/.test(name));
  assert.deepEqual(
    including.filter((name) => !names.includes(name)),
    [],
  );
  assert.deepEqual(
    names.filter((name) => given[name] !== instance[name]),
    [],
  );
}

async function assertKept(app: AppFolder, acknowledged: readonly number[]): Promise<void> {
  assert.ok(acknowledged.length > 0);
  await using connection = await connectToDatabase(app);
  const [rows] = await connection.query<RowDataPacket[]>('SELECT n FROM entry');
  const kept = new Set(rows.map((row) => Number(row['n'])));
  assert.deepEqual(
    acknowledged.filter((n) => !kept.has(n)),
    [],
  );
}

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
