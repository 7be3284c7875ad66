/** What goes wrong with stores, archives and restores. Each gets a clear error, and loses nothing. */
import assert from 'node:assert/strict';
import {
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '@holdfast/testing/command';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { write } from '@holdfast/machine/testing/database-sql';
import { NumberedWrites } from './numbered-writes.ts';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import {
  assertRefused,
  createShop,
  filesBelow,
  idsIn,
  IN_FOLDER,
  inBucket,
  json,
  ledgerOf,
  listing,
  mark,
  must,
  order,
  recover,
  start,
  untilBackup,
} from '@holdfast/backup/testing/shop';

const archiveOf = (app: AppFolder): string => join(app.path, '../backups');

test('a missing, truncated or altered object is named, and fails the verification', async () => {
  await using app = await createShop();
  await start(app);
  for (const id of [1, 2, 3]) {
    await order(app, id, 'x'.repeat(500));
    await mark(app);
  }
  const time = await mark(app);
  const objects = filesBelow(archiveOf(app));
  const entry =
    objects.findLast((path) => path.includes('/log/') && readFileSync(path, 'latin1').includes('"marks"')) ??
    assert.fail();
  const base = objects.find((path) => path.endsWith('.mbstream')) ?? assert.fail();
  // A base backup that a failed restore causes then lies after the time.
  await order(app, 4);
  const damages: Record<string, (path: string) => void> = {
    missing: (path) => rmSync(path),
    truncated: (path) => truncateSync(path, statSync(path).size - 20),
    altered(path) {
      const bytes = readFileSync(path);
      bytes.writeUInt8(bytes.readUInt8(bytes.length - 30) ^ 1, bytes.length - 30);
      writeFileSync(path, bytes);
    },
  };
  for (const path of [entry, base])
    for (const [kind, damage] of Object.entries(damages)) {
      const intact = readFileSync(path);
      damage(path);
      assertRefused(await app.run(['restore', '--to', time, '--yes']), 1, new RegExp(`${path} is .*${kind}`));
      assert.equal(await idsIn(app), '1,2,3,4');
      writeFileSync(path, intact);
    }
  // The objects are back, which a verification notices.
  assert.match(await must(app, 'backup', 'list'), /Damage:/);
  await untilBackup(app);
  await must(app, 'backup', 'verify');
  assert.doesNotMatch(await must(app, 'backup', 'list'), /Damage:|gap/);
  await order(app, 5);
  const inHole = await mark(app);
  await order(app, 6);
  await mark(app);
  const { bases } = await listing(app);
  rmSync(
    filesBelow(archiveOf(app))
      .filter((path) => readFileSync(path, 'latin1').includes('"marks"'))
      .at(-2) ?? '',
  );
  assertRefused(await app.run(['backup', 'verify']), 1, /could not be restored: .* is missing/);
  assertRefused(await app.run(['backup', 'status']), 1, /the last verification failed/);
  // A new base backup makes the present independent of the damage.
  await until('there is a new base backup', async () => (await listing(app)).bases.length > bases.length);
  await must(app, 'backup', 'verify');
  const gap = /The archive has a gap from \S+ to \S+ log\/\S+ is missing/;
  assert.match(await must(app, 'backup', 'status'), gap);
  await until('status shows the gap', async () => gap.test((await app.run(['status'])).stdout));
  assert.ok(
    (await listing(app)).windows.every(
      ({ from, until: to }) => Date.parse(inHole) < from || Date.parse(inHole) > to,
    ),
  );
});

test('a second installation cannot write to the archive, unless it takes it over', async () => {
  await using first = await createShop();
  await start(first);
  await order(first, 1);
  const time = await mark(first);
  // A database without data would not start beside the archive.
  await using second = await createShop({ backup: false });
  await must(second, 'up', '--detach');
  await second.edit('migrations: {}', `migrations: {}\nbackup: { to: ${archiveOf(first)} }`);
  await second.run(['up', '--detach']);
  const { problem = '' } = await untilBackup(second, 'failed');
  assert.match(problem, /another installation writes to .*restore --from/);
  assert.doesNotMatch(problem, /--take-over/, 'that would bury the data of the first');
  await must(first, 'backup', 'verify');

  await order(second, 7);
  await must(second, 'backup', 'now', '--take-over');
  assertRefused(await first.run(['backup', 'status']), 1, /another installation writes to/);
  await order(first, 2);
  assert.match((await untilBackup(first, 'failed')).problem ?? '', /another installation writes to/);
  for (const [to, as, ids] of [
    [time, 'former', '1'],
    ['latest', 'own', '7'],
  ] as const) {
    assert.equal((await recover(second, to, as)).code, 0);
    assert.equal(await idsIn(second, as), ids);
  }
});

test('a staging copy has the data, and never writes to the archive', async () => {
  await using app = await createShop({ more: 'ledger: { store: database }' });
  await start(app);
  await order(app, 1);
  await (await ledgerOf(app)).append('payments', { key: 'a', payload: 'a' });
  await using copy = await createShop({
    backup: `to: ${archiveOf(app)}`,
    more: 'ledger: { store: database }',
  });
  await must(app, 'restore', '--into', copy.path);
  const key = await must(app, 'ledger', 'key', 'payments');
  await must(app, 'down');
  const objects = filesBelow(archiveOf(app));
  await must(copy, 'up', '--detach');
  await order(copy, 2);
  assert.equal(await idsIn(copy), '1,2');
  assert.notEqual(await must(copy, 'ledger', 'key', 'payments'), key);
  for (const command of [
    ['backup', 'now', '--take-over'],
    ['backup', 'verify'],
    ['restore', '--to', 'latest', '--yes'],
  ])
    assertRefused(await copy.run(command), 2, /is a staging copy/);
  await must(copy, 'down');
  await copy.run(['restore', '--from', archiveOf(app), '--yes']);
  assert.deepEqual(filesBelow(archiveOf(app)), objects);
});

test('a restore that is killed changes nothing, and retention waits for one that runs', async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({ backup: `${inBucket(s3)}, keep: 1s`, env: s3.env });
  await start(app);
  await order(app, 1);
  const time = await mark(app);
  await order(app, 2);
  for (const step of [/^GET .*mbstream/, /^PUT .*\/restore\//]) {
    const restoring = app.start(['restore', '--to', time, '--yes']);
    s3.onRequest = (line) => {
      if (step.test(line)) restoring.signal('SIGKILL');
    };
    assert.equal((await restoring.result).code, null);
    assert.equal(await idsIn(app), '1,2');
  }
  rmSync(join(s3.folder, 'shop/hold'), { recursive: true });

  const reading = Promise.withResolvers<void>();
  const mayGoOn = Promise.withResolvers<void>();
  s3.onRequest = (line) => {
    if (!/^GET .*mbstream/.test(line)) return undefined;
    reading.resolve();
    return mayGoOn.promise;
  };
  const recovering = recover(app, time, 'held');
  await reading.promise;
  const checks = (): number => s3.requests.filter((line) => line.includes('hold%2F')).length;
  await must(app, 'backup', 'now');
  // Retention reads the real clock, on which `keep` has to pass.
  await delay(1_100);
  const before = checks();
  await must(app, 'backup', 'now');
  await until('retention has run', () => checks() > before);
  mayGoOn.resolve();
  assert.equal((await recovering).code, 0);
  assert.equal(await idsIn(app, 'held'), '1');
  assert.deepEqual(
    readdirSync(join(app.state.root, 'backup')).filter((name) => name.startsWith('restore-')),
    [],
  );

  await must(app, 'backup', 'now');
  await until('old base backups are deleted', async () => (await listing(app)).bases.length <= 2);
  assertRefused(await recover(app, time, 'expired'), 2, /You can restore from/);
  await must(app, 'backup', 'verify');
});

test('large transactions, tables without keys, other engines, routines and events are restored', async () => {
  await using app = await createShop({ backup: `${IN_FOLDER}, verify: '* * * * *'` });
  await start(app);
  await write(
    app,
    'INSERT INTO orders SELECT seq, REPEAT(MD5(seq), 300) FROM seq_1_to_20000',
    'CREATE TABLE bare (a INT, b BLOB)',
    "INSERT INTO bare VALUES (1, x'00ff'), (1, x'00ff'), (2, NULL)",
    'DELETE FROM bare WHERE a = 1 LIMIT 1',
    'CREATE TABLE plain (a INT) ENGINE = Aria SELECT 5 AS a',
    'CREATE TRIGGER counted AFTER INSERT ON bare FOR EACH ROW UPDATE plain SET a = a + 1',
    'INSERT INTO bare VALUES (3, UUID())',
    'CREATE FUNCTION twice(a INT) RETURNS INT RETURN 2 * a',
    'CREATE EVENT yearly ON SCHEDULE EVERY 1 YEAR DO DO 1',
    'SET timestamp = 1000',
    "INSERT INTO orders VALUES (0, 'with a false time')",
  );
  const state = (): Promise<string[]> =>
    Promise.all([
      ...['orders', 'bare', 'plain'].map((table) => write(app, `CHECKSUM TABLE ${table}`)),
      write(app, 'SELECT twice(2), STATUS FROM information_schema.EVENTS'),
    ]);
  const expected = await state();
  const time = await mark(app);
  await write(app, 'SET timestamp = 1000', 'DELETE FROM orders');
  await must(app, 'restore', '--to', time, '--yes');
  await idsIn(app, 'orders WHERE id < 3');
  assert.deepEqual(await state(), expected);
  await until(
    'the schedule has verified a restore',
    async () => (await app.status()).backup?.verified !== undefined,
  );
});

test('a folder that disappears is reported, and is reinitialized only on request', async () => {
  await using app = await createShop();
  await start(app);
  await order(app, 1);
  await mark(app);
  rmSync(archiveOf(app), { recursive: true });
  await order(app, 2);
  assert.match((await untilBackup(app, 'failed')).problem ?? '', /has disappeared.*--take-over/);
  await must(app, 'down');
  await app.run(['up', '--detach']);
  assert.match((await untilBackup(app, 'failed')).problem ?? '', /has disappeared/);
  assert.equal(existsSync(archiveOf(app)), false);
  await must(app, 'backup', 'now', '--take-over');
  assert.equal((await recover(app, 'latest', 'again')).code, 0);
  assert.equal(await idsIn(app, 'again'), '1,2');
});

test('a bucket gets its secrets and a base backup again, whenever they disappear', async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({ backup: inBucket(s3), env: s3.env });
  await start(app);
  await must(app, 'backup', 'now');
  const state = join(s3.folder, 'shop', 'state');
  renameSync(state, join(s3.folder, 'secrets'));
  await using client = new NumberedWrites(app);
  await client.goOn();
  await until('the secrets are back', () => existsSync(state) && readdirSync(state).length > 0);
  await must(app, 'backup', 'verify');
  assert.match(await must(app, 'logs', 'backup'), /has disappeared, so it is stored again/);

  await client.goOn();
  renameSync(join(s3.folder, 'shop'), join(s3.folder, 'gone'));
  await until('there is a new base backup', async () =>
    /Base backups/.test((await app.run(['backup', 'list'])).stdout),
  );
  await must(app, 'backup', 'verify');
  assert.match(await must(app, 'logs', 'backup'), /has disappeared, so a new base backup is taken/);

  // Without writes, the base backup is the first to meet the empty bucket.
  await client[Symbol.asyncDispose]();
  await must(app, 'backup', 'now');
  renameSync(join(s3.folder, 'shop'), join(s3.folder, 'gone again'));
  await must(app, 'backup', 'now');
  await must(app, 'backup', 'verify');
});

test('what happens during a restore is not forgotten: an undo has its writes, and its erasures stay', async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({
    backup: inBucket(s3),
    more: 'ledger: { store: database }',
    env: s3.env,
  });
  await start(app);
  await (await ledgerOf(app)).append('payments', { key: 'a', payload: 'private' });
  const time = await mark(app);
  s3.onRequest = async (line) => {
    if (!/^PUT .*\/restore\/0001/.test(line)) return;
    await order(app, 1);
    await must(app, 'ledger', 'erase', 'payments', '1');
  };
  const { undo } = await json<{ undo: number }>(app, 'restore', '--to', time, '--yes');
  assert.equal(await idsIn(app), '');
  assert.equal(await write(app, 'SELECT COUNT(*), COUNT(payload) FROM holdfast_ledger_item'), '1 0');
  await must(app, 'restore', '--to', new Date(undo).toISOString(), '--yes');
  assert.equal(await idsIn(app), '1');
});

test('writes that a restore has replaced before they were archived leave a gap', async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({ backup: inBucket(s3), env: s3.env });
  await start(app);
  const time = await mark(app);
  s3.behaviour = 'away';
  await order(app, 1);
  const unarchived = new Date().toISOString();
  await must(app, 'down');
  s3.behaviour = 'correct';
  await must(app, 'restore', '--to', time, '--yes');
  await untilBackup(app);
  assertRefused(await recover(app, unarchived, 'stale'), 2, /is in a gap of the archive/);
});
