/** Tests odd folder names, other users, and state folders of other versions. */
import assert from 'node:assert/strict';
import { lstatSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { cp, mkdir, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { callAll, connectToDatabase } from '@holdfast/machine/testing/running-app';

const file = `name: app
services:
  counter:
    run: ${JSON.stringify(services.counter)}
    stateful: { key: { header: x-user } }
    instances: { min: 1 }
database: { topology: single, memory: 16Mi }
migrations: {}
`;
const files = { 'migrations/V1__entry.sql': 'CREATE TABLE entry (n INT PRIMARY KEY);\n' };

/** This uid belongs to no user of the system. */
const ORDINARY = 12_345;

/** Spaces, quotes, letters of all the world, and what shells and options files expand. */
const ODD = `two  words "double" 'single' \`date\` grüße 世界 🦉 $HOME \${HOME} %d #1`;
/** This is too long for the path of a Unix socket. */
const TOO_LONG = `${ODD} ${'long-'.repeat(20)}name`;

test('an application runs in a folder with an odd name', async () => {
  await using app = await AppFolder.create(file, { files, name: ODD });
  await requireWhole(app);
});

test('up refuses a folder with a backslash in its name, which MariaDB cannot take', async () => {
  await using app = await AppFolder.create(file, { files, name: 'new\\name' });
  const { code, stderr } = await app.run(['up', '--detach']);
  assert.equal(code, 2);
  assert.match(stderr, /rename/);
});

test('an application runs as an ordinary user who has no name, in a folder with a very long, odd one', async () => {
  const user = canRunAs(ORDINARY) ? { user: ORDINARY } : {};
  await using app = await AppFolder.create(file, { files, name: TOO_LONG, ...user });
  await requireWhole(app);
});

test('an application that is copied and moved while it runs keeps running, and its copy has data of its own', async () => {
  await using app = await AppFolder.create(file, { files });
  await using copy = await AppFolder.create(file);
  await app.must('up', '--detach');
  const entries = async (of: AppFolder, change: string): Promise<unknown> => {
    await using connection = await connectToDatabase(of);
    await connection.query(change);
    return (await connection.query('SELECT n FROM entry ORDER BY n'))[0];
  };
  assert.deepEqual(await entries(app, 'INSERT INTO entry VALUES (1)'), [{ n: 1 }]);
  const port = await app.routerPort();
  const before = app.pids();
  await app.write('.holdfast/ledger/orders.checkpoint', 'app/orders\n');
  const isCopied = (path: string): boolean =>
    !path.startsWith(app.state.sockets) && lstatSync(path, { throwIfNoEntry: false })?.isSocket() === false;
  await cp(app.path, copy.path, { recursive: true, filter: isCopied });

  assert.match((await copy.run(['status'])).stderr, /does not run here/);
  assert.equal((await copy.run(['migrate', 'status'])).code, 2, 'it has no database to ask yet');
  await copy.must('down');
  await copy.must('up', '--detach');
  assert.deepEqual(await entries(copy, 'INSERT INTO entry VALUES (2)'), [{ n: 1 }, { n: 2 }]);
  assert.notEqual(await copy.routerPort(), port);
  assert.deepEqual(await readdir(join(copy.state.root, 'ledger')), [], 'its logs get origins of their own');
  await copy.must('down');
  assert.deepEqual(app.pids(), before);

  // The other way round: what ran in the folder runs in the copy's place now.
  await rm(copy.path, { recursive: true });
  await rename(app.path, copy.path);
  await mkdir(app.path);
  await eventually('its controller goes on there', async () => (await copy.run(['status'])).code === 0);
  assert.deepEqual(copy.pids(), before);
  assert.deepEqual(await entries(copy, 'DO 1'), [{ n: 1 }]);
  // HAProxy reloads its files from their new location.
  await copy.edit('name: app', 'name: app\nroutes: { /: counter, /more: counter }');
  await copy.must('up', '--detach');
  assert.deepEqual(copy.pids(), before);
  assert.equal((await callAll(port, ['alice'])).get('alice')?.calls, 1);

  await rm(copy.state.root, { recursive: true });
  for (const verb of ['up', 'down']) {
    const { code, stderr } = await copy.run([verb]);
    assert.equal(code, 2, stderr);
    assert.match(stderr, new RegExp(`was removed while.*database \\(pid ${before['database']}\\)`));
  }
  process.kill(before['database'] ?? 0, 'SIGKILL');
  await eventually('the database is gone', () => copy.pids()['database'] === undefined);
  assert.match((await copy.must('down')).stderr, /counter-1/);
  await copy.requireEnded();
});

test('every command refuses state of an unknown version, and touches nothing', async () => {
  await using app = await AppFolder.create(file);
  for (const [version, refused] of [
    ['{"version": 99}', verbs],
    ['not json', [['up'], ['down']]],
    ['', [['up'], ['down']]],
  ] as const) {
    await app.write('.holdfast/version.json', version);
    await app.write('.holdfast/processes/counter-1.json', 'of another version');
    const before = await snapshot(app.state.root);
    for (const verb of refused) {
      const { code, stderr } = await app.run(verb);
      assert.equal(code, 2, `${verb.join(' ')}: ${stderr}`);
      assert.match(stderr, /another version of Holdfast/, verb.join(' '));
    }
    assert.deepEqual(await snapshot(app.state.root), before);
    await app.requireEnded();
  }
});

const verbs = [
  ['up'],
  ['up', '--detach'],
  ['up', '--dry-run'],
  ['controller'],
  ['down'],
  ['status'],
  ['logs'],
  ['scale', 'counter=2'],
  ['restart', 'counter'],
  ['explain', 'alice'],
  ['migrate', 'run'],
  ['migrate', 'status'],
];

/** Root can switch users if the repository is readable by others. An ordinary user cannot. */
function canRunAs(user: number): boolean {
  const read = `fs.accessSync(${JSON.stringify(import.meta.filename)})`;
  return spawnSync(process.execPath, ['--eval', read], { cwd: '/', uid: user, gid: user }).status === 0;
}

/** The whole way: up, a session, data, the controller killed, up again, down. */
async function requireWhole(app: AppFolder): Promise<void> {
  await app.must('up', '--detach');
  const port = await app.routerPort();
  assert.equal((await callAll(port, ['alice'])).get('alice')?.calls, 1);
  const connection = await connectToDatabase(app);
  await connection.query('INSERT INTO entry VALUES (1)');
  await connection.end();
  const before = app.pids();
  await app.killController();
  await app.must('up', '--detach');
  assert.deepEqual(app.pids(), before);
  assert.equal((await callAll(port, ['alice'])).get('alice')?.calls, 2);
  assert.match((await app.must('explain', 'alice')).stdout, /counter-1/);
  await app.must('down');
  await app.requireEnded();
}

/** Every file with its content, size and times. */
async function snapshot(folder: string): Promise<unknown[]> {
  const names = await readdir(folder, { recursive: true });
  const entries = names.toSorted().map(async (name) => {
    const path = join(folder, name);
    const { mode, mtimeMs, ino } = await stat(path);
    const content = await readFile(path, 'utf8').catch(() => 'a folder');
    return { name, mode, mtimeMs, ino, content };
  });
  return Promise.all(entries);
}
