/** This version adopts the running processes of the previous release, and refuses older ones. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { isAlive } from '@holdfast/base/processes';
import { controlSocket, holderOf } from '@holdfast/machine/drills';
import { controllerBuild, environmentOf } from '@holdfast/machine/testing';
import { AppFolder, killNow, VERB_TIMEOUT_MS } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { BEFORE_PREVIOUS, checkOut, copyOfProgram, PREVIOUS } from '@holdfast/testing/released';
import { services } from '@holdfast/testing/services';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { callAll, connectToDatabase } from '@holdfast/machine/testing/running-app';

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

test('an application started by the previous release keeps running, and this version manages it from then on', async (t) => {
  await using released = await checkOut(PREVIOUS);
  if (released === undefined) return t.skip(`this clone lacks the commit ${PREVIOUS}: git fetch --unshallow`);
  await using app = await AppFolder.create(file);
  runWith(released.program, app, ['up', '--detach']);
  const port = await app.routerPort();
  await callAll(port, USERS);
  // Half of the users now stay with the first instance by their sticky sessions alone.
  runWith(released.program, app, ['scale', 'counter=2']);
  const before = app.pids();
  assert.deepEqual(Object.keys(before).toSorted(), [
    'counter-1',
    'counter-2',
    'database',
    'router',
    'sql-proxy',
  ]);
  await addEntry(app, 1);
  const mismatch = 'the running controller is Holdfast 0.5.0';
  assert.ok((await app.must('status')).stderr.includes(mismatch));
  // Commands that change something work with the previous controller too.
  await app.must('scale', 'counter=2');

  await app.edit('env: {', 'env: { KEY: { file: missing.txt },');
  assert.equal((await app.run(['up', '--detach'])).code, 2);
  const doctor = await app.run(['doctor']);
  assert.ok(
    doctor.code === 1 && doctor.stdout.includes(mismatch),
    'a controller stays when its successor could not start',
  );
  assert.match(doctor.stdout, /! upgrade +the SQL proxy of 0\.5\.0 is running/);
  assert.doesNotMatch(doctor.stdout, /moved/, 'the proxy has said that it moved no connection');
  await app.edit(' KEY: { file: missing.txt },', '');

  // Two at once, from shells that lack the variable that the file takes from them.
  const both = await Promise.all([app.must('up', '--detach'), app.must('up', '--detach')]);
  assert.ok(both.some(({ stderr }) => stderr.includes(mismatch)));
  // The SQL proxy of 0.5.0 is the only process that is replaced, because it could corrupt a session that it moved.
  const proxy = app.pids()['sql-proxy'] ?? assert.fail('no SQL proxy runs');
  assert.notEqual(proxy, before['sql-proxy']);
  before['sql-proxy'] = proxy;
  assert.deepEqual(app.pids(), before, 'the services, the router and the database were not restarted');
  assert.equal((await app.must('status')).stderr, '');
  assert.doesNotMatch((await app.must('doctor')).stdout, /. upgrade /);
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

test('a running application from before 0.5.0 is refused with the step to take, and starts once it is stopped', async () => {
  await using old = await copyOfProgram();
  await old.change({ version: '0.4.0' });
  await using app = await AppFolder.create(file.replace(/^database.*/m, ''), {
    env: { UPGRADE_GREETING: 'hello' },
  });
  runWith(old.program, app, ['up', '--detach']);
  const before = app.pids();

  const { code, stderr } = await app.run(['up', '--detach']);
  assert.equal(code, 2);
  assert.match(
    stderr,
    /is Holdfast 0\.4\.0.*cannot upgrade it in place: on this machine, upgrade to Holdfast 0\.5\.0 first/,
  );
  assert.deepEqual(app.pids(), before);
  assert.equal((await controllerBuild(controlSocket(app.state)))?.version, '0.4.0');

  runWith(old.program, app, ['down']);
  await app.must('up', '--detach');
  await app.must('down');
  await app.requireEnded();
});

for (const [topology, servers] of [
  ['single', 'database'],
  ['replication', 'database, database-2, database-3'],
] as const)
  test(`${topology}: servers that 0.4.0 started stop the upgrade, until up of 0.5.0 has restarted them`, async (t) => {
    await using oldest = await checkOut(BEFORE_PREVIOUS);
    await using released = await checkOut(PREVIOUS);
    if (oldest === undefined || released === undefined)
      return t.skip(`this clone lacks the commit ${BEFORE_PREVIOUS}: git fetch --unshallow`);
    await using app = await AppFolder.create(file.replace('single', topology), {
      env: { UPGRADE_GREETING: 'hello' },
    });
    runWith(oldest.program, app, ['up', '--detach']);
    const ids = servers.split(', ');
    await statusWhen(app, 'every server is ready', ({ database: { members = [] } }) =>
      members.every(({ state }) => state === 'ready'),
    );
    const before = app.pids();
    const refusal = `nothing was changed, because a Holdfast before 0.5.0 started these database servers: ${servers}. Run holdfast up with Holdfast 0.5.0`;
    const assertRefused = async (): Promise<void> => {
      const { code, stderr } = await app.run(['up', '--detach']);
      assert.equal(code, 2, stderr);
      assert.ok(stderr.includes(refusal), stderr);
      assert.match(
        (await app.run(['doctor'])).stdout,
        /✘ upgrade +a Holdfast before 0\.5\.0 started database/,
      );
      assert.deepEqual(app.pids(), before);
    };

    await killLockHolder(app);
    await assertRefused();

    // 0.4.0 with the version number 0.5.0 stands for a controller that has yet to restart the server. It would restart members.
    if (topology === 'single') {
      const manifest = join(oldest.folder, 'package.json');
      await writeFile(manifest, (await readFile(manifest, 'utf8')).replace('"0.4.0"', '"0.5.0"'));
      runWith(oldest.program, app, ['up', '--detach']);
      const build = await controllerBuild(controlSocket(app.state));
      await assertRefused();
      assert.deepEqual(await controllerBuild(controlSocket(app.state)), build);
      await killLockHolder(app);
    }

    runWith(released.program, app, ['up', '--detach']);
    await statusWhen(app, 'every server has restarted', ({ database: { state, members = [] } }) => {
      const pids = app.pids();
      const isReady = state === 'ready' && members.every((member) => member.state === 'ready');
      return isReady && ids.every((id) => pids[id] !== undefined && pids[id] !== before[id]);
    });
    assert.doesNotMatch((await app.run(['doctor'])).stdout, /✘ upgrade/);
    await app.must('up', '--detach');
    assert.equal(app.pids()['counter-1'], before['counter-1']);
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

/** `AppFolder.killController` finds only a controller of the program under test. */
async function killLockHolder(app: AppFolder): Promise<void> {
  const controller = holderOf(app.state.lock) ?? assert.fail('no controller runs');
  killNow(controller.pid);
  await eventually('the controller is gone', () => !isAlive(controller));
}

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
    names.filter((name) => given[name] !== instance[name]?.replace(/\.counter-1\.\w+/, '')),
    [],
  );
}

/** @returns how many there are then */
async function addEntry(app: AppFolder, entry: number): Promise<number> {
  await using connection = await connectToDatabase(app);
  await connection.query('CREATE TABLE IF NOT EXISTS entry (n INT PRIMARY KEY)');
  await connection.query('INSERT INTO entry VALUES (?)', [entry]);
  const [rows] = await connection.query('SELECT n FROM entry');
  return (rows as unknown[]).length;
}
