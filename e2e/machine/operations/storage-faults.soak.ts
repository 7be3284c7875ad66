/** Storage faults on a machine: under a running server, and at a change of topology. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { readStampFile, storedData } from '@holdfast/mariadb-ha/server';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { killNow, type AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { query, urlOf } from './database.ts';
import { accept, addEntry, appWith, assertRefused, ready, restore, snapshot } from './storage.ts';

async function hasStandby(app: AppFolder): Promise<void> {
  await eventually('all members are ready, and one is the standby', async () => {
    const { code, stdout } = await app.run(['database', 'status']);
    return code === 0 && stdout.match(/ ready /g)?.length === 3;
  });
}

test('a server whose data is replaced while it runs refuses writes, and restarts once that is accepted', async () => {
  await using app = await appWith('single');
  await app.must('up', '--detach');
  await addEntry(app, 1);
  await app.must('down');
  const older = snapshot(app, 'older');
  await app.must('up', '--detach');
  const { stamp } = await storedData(app.state.database);
  await addEntry(app, 2);
  await eventually('the epoch rises with writes, so that a snapshot is older after a crash', async () => {
    const record = await readStampFile(app.state.databaseRecord);
    return stamp !== undefined && record?.history === stamp.history && record.epoch > stamp.epoch;
  });
  await restore(app, older);
  await statusWhen(app, 'the server has failed', ({ database }) => database.state === 'failed');
  await eventually('it refuses writes', async () =>
    query(await urlOf(app), 'DELETE FROM entry WHERE n = 0').then(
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

test('members become a single server, unless the first one is empty', async () => {
  await using app = await appWith('replication');
  await app.must('up', '--detach');
  await hasStandby(app);
  await query(await urlOf(app), 'INSERT INTO entry VALUES (1)');
  await app.must('down');
  const data = join(app.state.database, 'data');
  const aside = join(app.path, 'aside');
  execFileSync('mv', [data, aside]);
  await app.edit('replication', 'single');
  await assertRefused(app, 'is empty');
  assert.ok(existsSync(app.state.databaseLease), 'the members could still go on');
  execFileSync('mv', [aside, data]);
  await ready(app);
  assert.equal(await addEntry(app, 2), 2);
  assert.equal(existsSync(app.state.databaseLease), false);
});

test('running members continue when the folder of the first one is removed', async () => {
  await using app = await appWith('replication');
  await app.must('up', '--detach');
  await hasStandby(app);
  await query(await urlOf(app), 'INSERT INTO entry VALUES (1)');
  await app.must('database', 'switchover');
  await hasStandby(app);
  await rm(app.state.database, { recursive: true, maxRetries: 5 });
  killNow(app.pids()['database'] ?? 0);
  await eventually('it has a clone', () => existsSync(join(app.state.database, 'data')));
  await hasStandby(app);
  assert.deepEqual(await query(await urlOf(app), 'SELECT n FROM entry'), [{ n: 1 }]);
});

test('an older first member does not continue as a single server', async () => {
  await using app = await appWith('replication');
  const run = async (entry: number): Promise<void> => {
    await app.must('up', '--detach');
    await hasStandby(app);
    await query(await urlOf(app), `INSERT INTO entry VALUES (${entry})`);
    await app.must('down');
  };
  await run(1);
  const older = snapshot(app, 'older');
  await run(2);
  await restore(app, older);
  await app.edit('replication', 'single');
  await assertRefused(app, 'is older');
});
