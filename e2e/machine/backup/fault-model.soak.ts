/** The archive's fault model with real servers. `simulation/` tries many more orders of these faults. */
import assert from 'node:assert/strict';
import { appendFileSync, cpSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { serverPaths } from '@holdfast/mariadb-ha/server';
import { continuousLogs } from '@holdfast/mariadb-ha/testing';
import { until } from '@holdfast/testing/command';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { write } from '@holdfast/machine/testing/database-sql';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import {
  assertRefused,
  createShop,
  filesBelow,
  idsIn,
  inBucket,
  json,
  ledgerOf,
  loseMachine,
  mark,
  must,
  order,
  start,
  untilBackup,
} from '@holdfast/backup/testing/shop';

const archiveOf = (app: AppFolder): string => join(app.path, '../backups');

function undoIn(said: string): string[] {
  return [...(/To undo this: holdfast (.*)/.exec(said)?.[1]?.split(' ') ?? assert.fail(said)), '--yes'];
}

test('a store that refuses writes can be restored from, and is continued when it accepts them again', async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({ backup: inBucket(s3), env: s3.env });
  await start(app);
  await app.write('key.txt', await must(app, 'backup', 'key'));
  await order(app, 1);
  const time = await mark(app);
  s3.behaviour = 'frozen';
  await order(app, 2);
  const said = await must(app, 'restore', '--to', time, '--yes');
  assert.match(said, /is therefore kept in \S+data\.before-restore-1/);
  assert.doesNotMatch(said, /To undo/);
  assert.equal(await idsIn(app), '1');
  await order(app, 3);
  s3.behaviour = 'correct';
  await until(
    'the restored database has a base backup',
    async () => (await json<{ windows: unknown[] }>(app, 'backup', 'list')).windows.length === 2,
  );
  await mark(app);

  await loseMachine(app);
  s3.behaviour = 'frozen';
  await must(app, 'restore', '--from', `s3://${BUCKET}/shop`, '--key', 'key.txt', '--yes');
  assert.equal(await idsIn(app), '1,3');
  await order(app, 4);
  s3.behaviour = 'correct';
  await untilBackup(app);
  await must(app, 'restore', '--to', 'latest', '--table', 'orders');
  assert.equal(await idsIn(app, 'orders_restored'), '1,3,4');
});

test('the archive continues without a gap after a power cut has left zeros at the end of the binary log', async () => {
  await using app = await createShop();
  await start(app);
  await order(app, 1);
  await app.killAll();
  const { data } = serverPaths(join(app.path, '.holdfast/database'));
  appendFileSync(join(data, (await continuousLogs(data)).at(-1) ?? assert.fail()), Buffer.alloc(5_000));
  await must(app, 'up', '--detach');
  await order(app, 2);
  await untilBackup(app);
  await must(app, 'restore', '--to', await mark(app), '--table', 'orders');
  assert.equal(await idsIn(app, 'orders_restored'), '1,2');
  assert.equal((await json<{ windows: unknown[] }>(app, 'backup', 'list')).windows.length, 1);
});

test('zeros in place of writes that are not archived yet cause a gap, and a new base backup has those writes', async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({ backup: inBucket(s3), env: s3.env });
  await start(app);
  await order(app, 1);
  await mark(app);
  s3.behaviour = 'frozen';
  const { data } = serverPaths(join(app.path, '.holdfast/database'));
  const log = join(data, (await continuousLogs(data)).at(-1) ?? assert.fail());
  const archived = statSync(log).size;
  await order(app, 2);
  await app.killAll();
  // The server's recovery would undo a write that its log lacks, so the damage comes after that.
  await must(app, 'up', '--detach');
  await app.killAll();
  writeFileSync(log, readFileSync(log).fill(0, archived));
  s3.behaviour = 'correct';
  await must(app, 'up', '--detach');
  await until(
    'there is a base backup after the gap',
    async () => (await json<{ windows: unknown[] }>(app, 'backup', 'list')).windows.length === 2,
  );
  await order(app, 3);
  await must(app, 'restore', '--to', await mark(app), '--table', 'orders');
  assert.equal(await idsIn(app, 'orders_restored'), '1,2,3');
});

test('a restore reads few of the later entries, and still counts their writes and repeats their erasures', async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({
    backup: inBucket(s3),
    more: 'ledger: { store: database }',
    env: s3.env,
  });
  await start(app);
  await (await ledgerOf(app)).append('payments', { key: 'a', payload: 'private' });
  const time = await mark(app);
  const entries = (): string[] => filesBelow(join(s3.folder, 'shop/log')).map((path) => path.slice(-10));
  const needed = entries().length;
  let written = 0;
  for (const count of [60, 120]) {
    while (entries().length < needed + count) await order(app, (written += 1));
    if (count === 60) await must(app, 'ledger', 'erase', 'payments', '1');
  }
  const later = entries().slice(needed);
  s3.requests.length = 0;
  const { undone, migrationsHeld } = await json<{ undone: number; migrationsHeld: boolean }>(
    app,
    'restore',
    '--to',
    time,
    '--yes',
  );
  const read = later.filter((name) =>
    s3.requests.some((line) => line.startsWith('GET') && line.endsWith(name)),
  );
  assert.ok(read.length < 50, `${read.length} of ${later.length} were read`);
  assert.deepEqual([undone, migrationsHeld], [written, false]);
  assert.equal(await write(app, 'SELECT COUNT(*), COUNT(payload) FROM holdfast_ledger_item'), '1 0');
});

test('a migration among the later entries that are not read is held all the same, until migrate resume', async () => {
  await using app = await createShop();
  await start(app);
  const time = await mark(app);
  const entries = (): number => filesBelow(join(archiveOf(app), 'log')).length;
  for (let id = 1, end = entries() + 30; entries() < end; id += 1) await order(app, id);
  await app.write('migrations/V2__drop.sql', 'DROP TABLE orders;\n');
  await must(app, 'up', '--detach');
  await mark(app);
  await must(app, 'restore', '--to', time, '--yes');
  assertRefused(await app.run(['status']), 1, /V2__drop.sql is held/);
  await must(app, 'down');
  assertRefused(await app.run(['up', '--detach']), 1, /V2__drop.sql is held/);
  await must(app, 'migrate', 'resume');
  assert.equal(await write(app, "SHOW TABLES LIKE 'orders'"), '');
});

test('later damage blocks neither a restore nor its undo, and replaced data stays until the archive has a copy', async () => {
  await using app = await createShop();
  await start(app);
  await order(app, 1);
  const time = await mark(app);
  await write(
    app,
    'INSERT INTO orders SELECT 2, GROUP_CONCAT(TO_BASE64(RANDOM_BYTES(1000))) FROM seq_1_to_700',
  );
  await mark(app);
  const entry =
    filesBelow(join(archiveOf(app), 'log')).find((path) => statSync(path).size > 400_000) ?? assert.fail();
  writeFileSync(entry, readFileSync(entry).fill(0, 200_000, 200_001).fill(1, 200_001, 200_002));
  const said = await must(app, 'restore', '--to', time, '--yes');
  assert.equal(await idsIn(app), '1');
  await untilBackup(app);
  const isKept = (): boolean[] =>
    [1, 2, 3].map((number) => existsSync(join(app.state.database, `data.before-restore-${number}`)));
  await must(app, ...undoIn(said));
  assert.deepEqual([await idsIn(app), isKept()], ['1,2', [false, true, false]]);

  await order(app, 3);
  await must(app, 'backup', 'now');
  const latest = await mark(app);
  for (const path of filesBelow(join(archiveOf(app), 'base'))
    .filter((one) => one.endsWith('.mbstream'))
    .slice(0, -1))
    writeFileSync(path, 'damaged');
  assertRefused(
    await app.run(['restore', '--to', latest, '--yes']),
    0,
    /data\.before-restore-2 is kept, because/,
  );
  assert.deepEqual(isKept(), [false, true, true]);
});

for (const [what, part, problem] of [
  ['whole disk', '.', /another installation writes to .* this disk is an older copy.*restore --from/],
  ['database', 'database', /lacks the archive's last transaction.*restore --to latest/],
] as const)
  test(`an older copy of the ${what} does not continue the archive, and the advice brings the newer data back`, async () => {
    await using app = await createShop();
    await start(app);
    await order(app, 1);
    await must(app, 'down');
    const copy = join(app.path, '../copy');
    const { root } = app.state;
    const parts =
      part === '.' ? ['database', 'database-record.json', 'backup'] : ['database', 'database-record.json'];
    for (const name of parts)
      cpSync(join(root, name), join(copy, name), { recursive: true, verbatimSymlinks: true });
    await start(app);
    await order(app, 2);
    await must(app, 'down');
    for (const name of parts) {
      rmSync(join(root, name), { recursive: true });
      cpSync(join(copy, name), join(root, name), { recursive: true, verbatimSymlinks: true });
    }
    await app.run(['up', '--detach']);
    await order(app, 7);
    const { problem: said = '' } = await untilBackup(app, 'failed');
    assert.match(said, problem);
    assert.doesNotMatch(said, /--take-over/);
    if (part === '.') await must(app, 'down');
    await must(app, 'restore', ...(part === '.' ? ['--from', archiveOf(app)] : ['--to', 'latest']), '--yes');
    assert.equal(await idsIn(app), '1,2');
    await untilBackup(app);
  });
