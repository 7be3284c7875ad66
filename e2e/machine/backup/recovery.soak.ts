/** An installation on a machine loses one part at a time. The messages name a command, and that command leads out. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { tryLock } from '@holdfast/machine/testing';
import { until } from '@holdfast/testing/command';
import type { AppFolder, Result } from '@holdfast/machine/testing/app-folder';
import { write } from '@holdfast/machine/testing/database-sql';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import {
  assertRefused,
  createShop,
  filesBelow,
  greetingOf,
  idsIn,
  inBucket,
  loseMachine,
  mark,
  must,
  order,
  start,
  untilBackup,
} from '@holdfast/backup/testing/shop';

const FROM = ['restore', '--from', '../backups', '--yes'];
const WITH_KEY = ['--key', 'key.txt'];
const REMINDER = /the backup key exists only here/;

const archiveOf = (app: AppFolder): string => join(app.path, '../backups');
const secretOf = (app: AppFolder, name: string): string =>
  readFileSync(join(app.state.secrets, name), 'utf8');
const remove = (...paths: string[]): void => paths.forEach((path) => rmSync(path, { recursive: true }));

async function saveKey(app: AppFolder): Promise<void> {
  await app.write('key.txt', await must(app, 'backup', 'key'));
}

/** Runs the last `holdfast restore` that a command has recommended. */
async function followAdvice(app: AppFolder, { stdout, stderr }: Result): Promise<Result> {
  const advice = [...(stdout + stderr).matchAll(/holdfast (restore .*)/g)].at(-1)?.[1];
  assert.ok(advice !== undefined, stdout + stderr);
  const result = await app.run([...advice.replace('FILE', 'key.txt').split(' '), '--yes'], 300_000);
  assert.equal(result.code, 0, result.stdout + result.stderr);
  return result;
}

test('an empty database is not started beside a backup, or while the store does not respond', async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({ backup: inBucket(s3), env: s3.env });
  assert.match((await app.must('up', '--detach')).stderr, REMINDER);
  await untilBackup(app);
  for (const command of ['status', 'doctor']) assert.match((await app.run([command])).stdout, REMINDER);
  await saveKey(app);
  for (const command of ['status', 'doctor'])
    await until(
      () => `${command} has no reminder`,
      async () => !REMINDER.test((await app.run([command])).stdout),
    );
  await order(app, 1);
  await must(app, 'down');

  // A database that has data never waits for its store.
  s3.behaviour = 'away';
  await must(app, 'up', '--detach');
  await loseMachine(app);
  assertRefused(await app.run(['up', '--detach']), 1, /not known whether s3:.* has a backup/);
  s3.behaviour = 'correct';
  s3.requests.length = 0;
  const refused = await app.run(['up', '--detach']);
  assertRefused(refused, 2, /an empty database is not started[^]*set backup.to to another path/);
  assert.deepEqual(new Set(s3.requests.map((line) => line.split(' ')[0])), new Set(['GET']));
  assert.doesNotMatch((await followAdvice(app, refused)).stderr, REMINDER);
  assert.equal(await idsIn(app), '1');

  await loseMachine(app);
  await app.edit('backups/shop', 'backups/again');
  await must(app, 'up', '--detach');
  assert.equal(await idsIn(app), '');
});

test("a single server's data directory is lost while it runs, and while it is stopped", async () => {
  await using app = await createShop();
  await start(app);
  await order(app, 1);
  await mark(app);
  remove(join(app.state.database, 'data'));
  await until('the status names the restore', async () =>
    (await app.run(['status'])).stdout.includes('holdfast restore'),
  );
  await followAdvice(app, await app.run(['status']));
  assert.equal(await idsIn(app), '1');

  await untilBackup(app);
  await must(app, 'down');
  remove(join(app.state.database, 'data'));
  await followAdvice(app, await app.run(['up', '--detach']));
  assert.equal(await idsIn(app), '1');

  // Without the record, only the archive shows that the database has existed.
  await untilBackup(app);
  await saveKey(app);
  await must(app, 'down');
  remove(app.state.database, app.state.databaseRecord);
  await followAdvice(app, await app.run(['up', '--detach']));
  assert.equal(await idsIn(app), '1');
});

test("all members' folders are lost, and then the lease", async () => {
  await using app = await createShop({ database: 'topology: replication' });
  await start(app);
  await order(app, 1);
  await must(app, 'down');
  remove(app.state.database, app.state.databaseMembers);
  await followAdvice(app, await app.run(['up', '--detach'], 300_000));
  await order(app, 2);
  await mark(app);
  await must(app, 'down');
  remove(app.state.databaseLease);
  await must(app, 'restore', '--to', 'latest', '--yes');
  assert.equal(await idsIn(app), '1,2');
});

test('generated secrets and the backup key are lost, and come back without touching the data', async () => {
  await using app = await createShop({ more: 'ledger: { store: database }' });
  await start(app);
  await saveKey(app);
  const greeting = await greetingOf(app);
  for (const [id, lost] of [app.state.generated, join(app.state.generated, 'web')].entries()) {
    await must(app, 'down');
    remove(lost);
    const warned = await app.run(['up', '--detach']);
    assert.notEqual(await greetingOf(app), greeting);
    await order(app, id);
    await mark(app);
    await followAdvice(app, warned);
    assert.equal(await greetingOf(app), greeting);
  }
  assert.equal(await idsIn(app), '0,1');
  assert.equal(await must(app, 'backup', 'key'), readFileSync(join(app.path, 'key.txt'), 'utf8'));
  await must(app, 'ledger', 'append', 'notes', '--key', 'a');
});

test('the data comes back without the key, the secrets once it is found, and the installation opens those of both', async () => {
  await using app = await createShop();
  await start(app);
  await saveKey(app);
  const original = await greetingOf(app);
  await loseMachine(app);
  assertRefused(
    await app.run(['restore', '--from', '../backups']),
    2,
    /No key opens the backup's secrets[^]*add --yes/,
  );
  assertRefused(await app.run(['restore', '--from', '../nothing']), 2, /there is no backup in/);
  await app.write('migrations/V2__more.sql', 'CREATE TABLE more (id INT PRIMARY KEY);\n');
  await must(app, ...FROM);
  assert.equal(await idsIn(app, 'more'), '', 'a migration that has never run is not held');
  assert.notEqual(await greetingOf(app), original);
  await untilBackup(app);
  await must(app, 'backup', 'verify');
  await order(app, 1);
  const interim = await greetingOf(app);
  const time = await mark(app);
  await must(app, 'restore', '--secrets', ...WITH_KEY, '--yes');
  assert.deepEqual([await greetingOf(app), await idsIn(app)], [original, '1']);
  await mark(app);
  await loseMachine(app);
  // With the key, even holdfast.yaml comes back, and a Windows editor does the key no harm.
  remove(join(app.path, 'holdfast.yaml'));
  await app.write(
    'key.txt',
    `\ufeff${readFileSync(join(app.path, 'key.txt'), 'utf8').replaceAll('\n', '\r\n')}`,
  );
  await must(app, ...FROM, ...WITH_KEY, '--to', time);
  assert.equal(await greetingOf(app), interim);
});

test("the user's secrets come back, except the store's and those that are set already", async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({ backup: `${inBucket(s3)}, secret: s3`, env: s3.env });
  const set = async (name: string, value: string): Promise<void> =>
    assert.equal((await app.pipe(value, ['secret', 'set', ...name.split('/')])).code, 0);
  for (const key of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'] as const)
    await set(`s3/${key}`, s3.env[key]);
  await set('mail/user', 'old');
  await set('mail/password', 'kept');
  await set('uploads/url', `s3://tester:${s3.env.AWS_SECRET_ACCESS_KEY}@uploads`);
  await start(app);
  await saveKey(app);
  const from = ['restore', '--from', 's3://backups/shop', ...WITH_KEY, '--yes'];
  await loseMachine(app);
  await set('mail/user', 'new');
  await must(app, ...from);
  assert.deepEqual([secretOf(app, 'mail/user'), secretOf(app, 'mail/password')], ['new', 'kept']);
  assert.deepEqual(readdirSync(app.state.secrets), ['mail', 's3']);

  await app.edit('secret: s3', 'secret: s3, userSecrets: false');
  await start(app);
  await mark(app);
  await loseMachine(app);
  await must(app, ...from);
  assert.deepEqual(readdirSync(app.state.secrets), ['s3']);
});

test('a damaged or missing object with the secrets is replaced by another one, with a warning', async () => {
  await using app = await createShop();
  await start(app);
  await saveKey(app);
  const greeting = await greetingOf(app);
  for (const harm of [(path: string) => truncateSync(path, 300), remove]) {
    await app.edit('name: shop', `# ${harm.name}\nname: shop`);
    await mark(app);
    await loseMachine(app);
    harm(filesBelow(join(archiveOf(app), 'state')).at(-1) ?? '');
    const { code, stderr } = await app.run([...FROM, ...WITH_KEY], 300_000);
    assert.match(stderr, /warning: .*state\/\d+-\w+ is (truncated|missing).*left out/);
    assert.deepEqual([code, await greetingOf(app)], [0, greeting]);
    await untilBackup(app);
  }
});

test('a rebuild that is killed at any step resumes when it is run again', async () => {
  await using app = await createShop();
  await start(app);
  await order(app, 1);
  await saveKey(app);
  const greeting = await greetingOf(app);
  await mark(app);
  const inState = (path: string) => (): boolean => existsSync(join(app.state.root, path));
  const steps = [
    'generated/backup/key',
    'backup/restored',
    'generated/web',
    'database/data',
    'logs/controller.log',
  ];
  for (const step of steps) {
    await loseMachine(app);
    const restoring = app.start([...FROM, ...WITH_KEY], 300_000);
    const watch = setInterval(() => inState(step)() && restoring.signal('SIGKILL'), 1);
    const { code } = await restoring.result.finally(() => clearInterval(watch));
    assert.equal(code, null, step);
    await must(app, ...FROM, ...WITH_KEY);
    assert.deepEqual([await idsIn(app), await greetingOf(app)], ['1', greeting], step);
    await untilBackup(app);
  }

  // The controller of a killed restore may only just have taken the lock.
  await must(app, 'down');
  const lock = await tryLock(app.state.lock, process.env['PATH'] ?? '');
  const restoring = app.start([...FROM, ...WITH_KEY], 300_000);
  await until(
    () => restoring.output(),
    () => restoring.output().includes('stopping the application'),
  );
  await lock?.release();
  assert.deepEqual([(await restoring.result).code, await idsIn(app)], [0, '1']);

  // A second restore does not mistake the first one for a controller.
  await must(app, 'down');
  const first = spawn('flock', ['--no-fork', app.state.lock, 'sh', '-c', 'echo; read line', 'restore']);
  await once(first.stdout, 'data');
  const second = await app.run([...FROM, ...WITH_KEY]).finally(() => first.stdin.end());
  assert.equal(second.code, 2);
  assert.match(second.stderr, new RegExp(`another restore is running here \\(pid ${first.pid}\\)`));
});

test('a migration command is held only if the restore has undone what it wrote', async () => {
  const script = `eval "$(echo "$DATABASE_URL" | sed -E 's|mysql://([^:]*):([^@]*)@[^:]*:([0-9]*)/.*|USER=\\1 MYSQL_PWD=\\2 PORT=\\3|')"
[ ! -f pending.sql ] || MYSQL_PWD=$MYSQL_PWD mariadb --no-defaults -h127.0.0.1 -P$PORT -u$USER shop < pending.sql\n`;
  const files = {
    'migrate.sh': script,
    'pending.sql': 'CREATE TABLE orders (id INT PRIMARY KEY, note TEXT);',
  };
  await using app = await createShop({ files });
  await app.edit('migrations: {}', 'migrations: { run: sh migrate.sh }');
  await start(app);
  await saveKey(app);
  remove(join(app.path, 'pending.sql'));
  await order(app, 1);
  await write(app, 'DROP TABLE orders');
  await must(app, 'up', '--detach');
  assert.doesNotMatch(await must(app, 'restore', '--before', 'DROP TABLE orders', '--yes'), /held/);
  await must(app, 'status');

  await app.write('pending.sql', 'DELETE FROM orders;');
  await must(app, 'up', '--detach');
  assert.match(
    await must(app, 'restore', '--before', 'DELETE FROM orders', '--yes'),
    /held.*holdfast migrate resume/,
  );
  assertRefused(await app.run(['up', '--detach']), 1, /the migrations are held/);
  remove(join(app.path, 'pending.sql'));
  await must(app, 'migrate', 'resume');
  await mark(app);
  await loseMachine(app);
  await must(app, ...FROM, ...WITH_KEY);
  assert.equal(await idsIn(app), '1');
});
