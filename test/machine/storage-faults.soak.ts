/** Storage faults on a machine: under a running server, at a change of topology, and in state folders of the release before stamps. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, readFileSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { readStampFile, storedData } from '../../src/database/data-stamp.ts';
import { memberFolder } from '../../src/platform/machine/database/member-processes.ts';
import type { Status } from '../../src/platform/status.ts';
import { statusWhen } from '../machine-services/support.ts';
import { killNow, VERB_TIMEOUT_MS, type AppFolder } from '../support/app-folder.ts';
import { eventually } from '../support/haproxy.ts';
import { checkOut, UNSTAMPED, type CheckedOut } from '../support/released.ts';
import { accept, addEntry, appWith, assertRefused, ready, restore, snapshot } from './storage.ts';

const LACKS_RELEASE = `this clone lacks the commit ${UNSTAMPED}: git fetch --unshallow`;

function runReleased({ program }: CheckedOut, app: AppFolder, ...args: string[]): void {
  execFileSync(process.execPath, [program, ...args], {
    cwd: app.path,
    timeout: VERB_TIMEOUT_MS,
    stdio: 'pipe',
  });
}

async function hasStandby(app: AppFolder): Promise<void> {
  await eventually('all members are ready, and one is the standby', async () => {
    const { code, stdout } = await app.run(['database', 'status']);
    return code === 0 && stdout.match(/ ready /g)?.length === 3;
  });
}

/** In the old release, a replica counts as ready before it knows whether its source has its position. */
async function untilReplicating(app: AppFolder): Promise<void> {
  let former: (string | undefined)[] = [];
  await eventually('the position of every member advances', async () => {
    const { members = [] } = (JSON.parse((await app.run(['status', '--json'])).stdout) as Status).database;
    const before = former;
    former = members.map(({ state, problem, gtid }) => (state === 'ready' && !problem ? gtid : undefined));
    return former.filter((gtid, index) => gtid && before[index] && gtid !== before[index]).length === 3;
  });
}

/** As a client without special privileges. */
async function query(app: AppFolder, sql: string): Promise<unknown> {
  const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
  await using connection = await createConnection(connectionOptions(url));
  return (await connection.query(sql))[0];
}

test('a server whose data is replaced while it runs refuses writes, and restarts once that is accepted', async () => {
  await using app = await appWith('single');
  await app.must('up', '--detach');
  await addEntry(app, 1);
  await app.must('down');
  const older = snapshot(app, 'older');
  await app.must('up', '--detach');
  await addEntry(app, 2);
  await restore(app, older);
  await statusWhen(app, 'the server has failed', ({ database }) => database.state === 'failed');
  await eventually('it refuses writes', () =>
    query(app, 'DELETE FROM entry WHERE n = 0').then(
      () => false,
      (error: { errno?: number }) => error.errno === 1290,
    ),
  );
  await accept(app);
  assert.equal(await addEntry(app, 3), 2);

  await rm(app.state.database, { recursive: true });
  killNow(app.pids()['database'] ?? 0);
  await statusWhen(app, 'it is empty', ({ database }) => database.problem?.includes('is empty') === true);
  assert.equal(existsSync(app.state.database), false);
  await accept(app);
  assert.equal(await addEntry(app, 4), 1, 'the migrations have run again');
});

test('the epoch rises with writes, so a snapshot of a running server is older after a crash', async () => {
  await using app = await appWith('single');
  await app.must('up', '--detach');
  const { stamp } = await storedData(app.state.database);
  await addEntry(app, 1);
  await eventually('the record has moved on', async () => {
    const record = await readStampFile(app.state.databaseRecord);
    return stamp !== undefined && record?.history === stamp.history && record.epoch > stamp.epoch;
  });
});

test('data of another installation is refused, corrupt data is left alone, and a removed state folder starts afresh', async () => {
  await using app = await appWith('single');
  await app.must('up', '--detach');
  await app.must('down');
  const foreign = snapshot(app, 'foreign');
  await rm(app.state.root, { recursive: true });
  await app.must('up', '--detach');
  await app.must('down');
  const own = snapshot(app, 'own');
  await restore(app, foreign);
  await assertRefused(app, 'another database');
  await app.must('down');

  await restore(app, own);
  const tablespace = join(app.state.database, 'data', 'ibdata1');
  const garbage = Buffer.alloc((await readFile(tablespace)).length, 'garbage');
  await writeFile(tablespace, garbage);
  assert.equal((await app.run(['up', '--detach'])).code, 1);
  // The server is `starting` during each new attempt, and `failed` between them.
  let status = '';
  await eventually('the server has failed', async () => {
    status = (await app.run(['status'])).stdout;
    return /^database +failed/m.test(status);
  });
  assert.match(status, /last lines of database[^]*InnoDB/);
  assert.ok(garbage.equals(await readFile(tablespace)));
});

test('a single server from before data stamps gets one while it runs; its lost data is refused', async (t) => {
  await using released = await checkOut(UNSTAMPED);
  if (released === undefined) return t.skip(LACKS_RELEASE);
  await using app = await appWith('single');
  runReleased(released, app, 'up', '--detach');
  runReleased(released, app, 'down');
  await using lost = await appWith('single');
  execFileSync('cp', ['-a', app.state.root, lost.path]);
  await rm(lost.state.database, { recursive: true });
  await assertRefused(lost, 'is empty');

  runReleased(released, app, 'up', '--detach');
  const before = app.pids();
  for (const { pid, id } of app.processes()) if (id === undefined) killNow(pid);
  await app.must('up', '--detach');
  await eventually(
    'there is a record',
    async () => (await readStampFile(app.state.databaseRecord))?.isSingle === true,
  );
  assert.equal(app.pids()['database'], before['database']);
  assert.equal(await addEntry(app, 1), 1);
});

test('the state folder of running members is migrated, and they are replaced once', async (t) => {
  await using released = await checkOut(UNSTAMPED);
  if (released === undefined) return t.skip(LACKS_RELEASE);
  await using app = await appWith('replication');
  const version = (): unknown => JSON.parse(readFileSync(join(app.state.root, 'version.json'), 'utf8'));
  runReleased(released, app, 'up', '--detach');
  await hasStandby(app);
  await query(app, 'INSERT INTO entry VALUES (1)');
  await untilReplicating(app);
  const members = ['database', 'database-2', 'database-3'];
  // What that release has re-cloned while it started must not be blamed on the upgrade.
  for (const id of members)
    await rm(join(memberFolder(app.state, id), 'data.replaced'), { recursive: true, force: true });
  const before = app.pids();
  const controller = app.processes().find(({ command }) => command.includes('controller'));
  killNow(controller?.pid ?? assert.fail('the old controller does not run'));
  await app.must('up', '--dry-run');
  assert.deepEqual([version(), existsSync(app.state.databaseLease)], [{ version: 1 }, false]);

  await app.must('up', '--detach');
  const parts = [...members, 'database-proxy'];
  await eventually('all are replaced', () =>
    parts.every((id) => ![undefined, before[id]].includes(app.pids()[id])),
  );
  await hasStandby(app);
  await ready(app);
  assert.deepEqual(version(), { version: 2 });
  for (const name of ['lease', 'members'])
    assert.ok(lstatSync(join(app.state.database, name)).isSymbolicLink());
  // That release has fixed timeouts, so on a busy machine it may fail over, and then re-clones its former primary.
  const logs = members.map((id) => readFileSync(join(app.state.logs, `${id}.log`), 'utf8')).join('');
  for (const id of members) {
    const data = join(memberFolder(app.state, id), 'data');
    const wasFailedOver = logs.includes(`takes over from ${id} at `);
    assert.ok(existsSync(data));
    assert.ok(wasFailedOver || !existsSync(`${data}.replaced`), `${id} was re-cloned:\n${logs}`);
  }
  assert.deepEqual(await query(app, 'SELECT n FROM entry'), [{ n: 1 }]);
  const after = app.pids();
  await app.killController();
  await app.must('up', '--detach');
  assert.deepEqual(app.pids(), after);
});

test('members from before data stamps become a single server, unless the first one is empty', async (t) => {
  await using released = await checkOut(UNSTAMPED);
  if (released === undefined) return t.skip(LACKS_RELEASE);
  await using app = await appWith('replication');
  runReleased(released, app, 'up', '--detach');
  await hasStandby(app);
  await query(app, 'INSERT INTO entry VALUES (1)');
  runReleased(released, app, 'down');
  const [data, aside] = [join(app.state.database, 'data'), join(app.path, 'aside')];
  execFileSync('mv', [data, aside]);
  await app.edit('replication', 'single');
  await assertRefused(app, 'is empty');
  assert.ok(existsSync(app.state.databaseLease), 'the members could still go on');
  execFileSync('mv', [aside, data]);
  await ready(app);
  assert.equal(await addEntry(app, 2), 2);
  assert.equal(existsSync(app.state.databaseLease), false);
});

test('running members continue when the folder of the first one is removed, and its links are recreated', async () => {
  await using app = await appWith('replication');
  await app.must('up', '--detach');
  await hasStandby(app);
  await query(app, 'INSERT INTO entry VALUES (1)');
  await app.must('database', 'switchover');
  await hasStandby(app);
  await rm(app.state.database, { recursive: true, maxRetries: 5 });
  killNow(app.pids()['database'] ?? 0);
  const again = ['lease', 'members', 'data'].map((name) => join(app.state.database, name));
  await eventually('the links and a clone are there', () => again.every(existsSync));
  await hasStandby(app);
  assert.deepEqual(await query(app, 'SELECT n FROM entry'), [{ n: 1 }]);
});

test('an older first member does not continue as a single server', async () => {
  await using app = await appWith('replication');
  const run = async (entry: number): Promise<void> => {
    await app.must('up', '--detach');
    await hasStandby(app);
    await query(app, `INSERT INTO entry VALUES (${entry})`);
    await app.must('down');
  };
  await run(1);
  const older = snapshot(app, 'older');
  await run(2);
  await restore(app, older);
  await app.edit('replication', 'single');
  await assertRefused(app, 'is older');
});
