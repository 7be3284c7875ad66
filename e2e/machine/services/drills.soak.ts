/** Each drill passes on an application that keeps what it has, and fails on one that loses its sessions. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { mkdtempDisposable, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Status } from '@holdfast/engine/status';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { drill } from '@holdfast/drills/testing/drill-command';
import { serviceOf } from '@holdfast/machine/testing/running-services';

const SHOP = `name: shop
testing: true
services:
  web:
    run: "${services.expressShop}"
    health: { ready: /ready }
    stateful: { key: { cookie: browser, assign: true }, handoff: true }
database: { topology: single, memory: 32Mi }
ledger: { store: database }
`;
/** A logged-in user gets their name back. */
const SHOPPING = `start: [{ method: POST, path: '/login?name=user-\${user}' }]
steps: [{ path: /, keep: { name: name } }]
`;

test('an application with handoff passes all drills', async () => {
  await using app = await AppFolder.create(SHOP, { files: { 'capacity.yaml': SHOPPING } });
  await app.must('up', '--detach');
  const { code, drills, output } = await drill(app, 'all');
  const names = [
    'kill-instance',
    'freeze-instance',
    'restart',
    'scale',
    'kill-controller',
    'kill-database',
    'kill-migrator',
    'kill-ledger',
  ];
  assert.deepEqual([code, drills.map(({ name }) => name)], [0, names], output);
  assert.match(
    drills.find(({ name }) => name === 'kill-database')?.firstProblem ?? '',
    /^database: /,
    output,
  );
  assert.match(
    drills.find(({ name }) => name === 'kill-controller')?.firstProblem ?? '',
    /^its controller is not running/,
    output,
  );
  assert.match(output, /lose-disk is left out: it destroys data/);
  const { code: refusal, stderr } = await app.run(['drill', 'lose-disk']);
  assert.equal(refusal, 2, stderr);
  assert.match(stderr, /lose-disk needs a database with `topology: replication` or `galera`; it is single/);
});

const FORGETFUL = `name: shop
testing: true
services:
  web:
    run: "${services.forgetful}"
    health: { ready: /ready }
    stateful: { key: { header: x-user } }
`;
const USING = `headers: { x-user: 'user-\${user}' }
start: [{ method: POST, path: /session }]
steps: [{ path: / }]
`;

test('an application that loses sessions with a killed instance fails', async () => {
  await using app = await AppFolder.create(FORGETFUL, { files: { 'capacity.yaml': USING } });
  await app.must('up', '--detach');
  const { code, drills, output } = await drill(app, 'kill-instance');
  const [{ passed, lostSessions } = assert.fail(output)] = drills;
  assert.deepEqual([code, passed], [1, false], output);
  assert.match(lostSessions[0]?.what ?? '', /^GET \/: 401/);
});

const SEVERAL = `name: shop
testing: true
services:
  shop: { run: "${services.counter}" }
database: { topology: replication, memory: 32Mi }
`;

/** Runs a drill once a failover would be fast, and returns what it has moved. */
async function passed(app: AppFolder, name: string): Promise<string> {
  await eventually('the database is healthy', async () => (await app.run(['database', 'status'])).code === 0);
  const { code, drills, output } = await drill(app, name);
  assert.equal(code, 0, output);
  return String(drills[0]?.moved);
}

// Galera's failovers are in database/faults.soak.ts. The first member has its folder elsewhere than the others, so two disks are lost.
for (const [topology, names] of [
  [
    'replication',
    ['switchover', 'kill-primary', 'freeze-primary', 'fill-disk', 'kill-servers', 'lose-disk', 'lose-disk'],
  ],
  ['galera', ['switchover', 'fill-disk', 'kill-migrator', 'lose-disk']],
] as const)
  test(`with ${topology} the drills of several servers lose nothing that was acknowledged`, async () => {
    await using app = await AppFolder.create(SEVERAL.replace('replication', topology));
    await app.must('up', '--detach');
    for (const name of names) {
      let moved = await passed(app, name);
      // On a busy machine the failover timeout can grow during the freeze.
      if (moved.includes('stays the primary, because the failover timeout')) moved = await passed(app, name);
      if (/primary|switchover/.test(name)) assert.match(moved, /is the primary, in place of/);
      if (name === 'lose-disk') assert.match(moved, /is the primary, in place of (\S+),\1 has re-cloned/);
    }
    await app.must('database', 'status');
    const files = readdirSync(join(app.path, '.holdfast'), { recursive: true, encoding: 'utf8' });
    assert.doesNotMatch(files.join(), /lost-disk-/, 'no data is kept aside');
  });

test('the faults of a killed drill are undone automatically', async (t) => {
  await using app = await AppFolder.create(`name: shop
testing: true
services:
  shop: { run: "${services.counter}" }
`);
  await app.must('up', '--detach');
  const killedAfter = async (name: string, isDone: () => Promise<boolean>): Promise<void> => {
    const verb = app.start(['drill', name, '--calm', '1s']);
    await eventually(`${name} has begun`, isDone);
    verb.signal('SIGKILL');
    await verb.result;
  };
  const wanted = async (): Promise<number> => serviceOf(await app.status(), 'shop').wanted;
  const frozen = (): number =>
    Object.values(app.pids()).filter((pid) =>
      /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, 'utf8')),
    ).length;

  await t.test('a frozen instance resumes', async () => {
    await killedAfter('freeze-instance', () => Promise.resolve(frozen() === 1));
    await eventually('it goes on', () => frozen() === 0);
  });
  await t.test('a service gets its number of instances back', async () => {
    await killedAfter('scale', async () => (await wanted()) === 3);
    await eventually('it has two again', async () => (await wanted()) === 2);
  });
  await t.test('a controller runs again', async () => {
    const before = app.controllerPid();
    await killedAfter('kill-controller', () => Promise.resolve(app.controllerPid() === undefined));
    await eventually('another one runs', () => app.controllerPid() !== undefined);
    assert.notEqual(app.controllerPid(), before);
    const status = (): Promise<Status | undefined> => app.status().catch(() => undefined);
    await eventually('all is ready', async () => (await status())?.state === 'ready');
  });
});

const KEYED = `name: shop
testing: true
services:
  shop: { run: "${services.counter}", instances: { min: 2, max: 3 }, env: { KEY: { from: SHOP_KEY } } }
`;

test('kill-controller is refused where another controller would change something', async (t) => {
  const env: Record<string, string> = { SHOP_KEY: 'first' };
  await using app = await AppFolder.create(KEYED, { env });
  await app.must('up', '--detach');
  const refused = async (words: RegExp): Promise<void> => {
    const before = [app.controllerPid(), app.pids()];
    const { code, stderr } = await app.run(['drill', 'kill-controller', '--calm', '1s']);
    assert.deepEqual([code, app.controllerPid(), app.pids()], [2, ...before], stderr);
    assert.match(stderr, words);
  };

  await t.test('but not because its folder is named by a link', async () => {
    const link = join(app.path, '..', 'link');
    await symlink(app.path, link);
    const before = app.pids();
    await app.must('drill', 'kill-controller', '--calm', '0s', '--app', link);
    assert.deepEqual(app.pids(), before);
  });
  await t.test('by a file that is not active', async () => {
    await app.edit('max: 3', 'max: 4');
    await refused(/the file has changes.*holdfast up/);
  });
  await t.test('by a value from an earlier shell, which the check does not restore', async () => {
    env['SHOP_KEY'] = 'second';
    await app.must('up', '--detach');
    await refused(/would change the application \(shop.*holdfast down/);
    await app.must('restart', 'shop');
    for (const { pid } of serviceOf(await app.status(), 'shop').instances)
      assert.match(readFileSync(`/proc/${pid}/environ`, 'utf8'), /\0KEY=second\0/);
  });
  await t.test('by a variable that came later', async () => {
    env['LATER'] = 'new';
    await app.edit('SHOP_KEY', 'LATER');
    await app.must('up', '--detach');
    await refused(/would lack LATER/);
  });
});

test('a kill-migrator that is killed leaves no folder', async () => {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'tmp-'));
  const yaml = SEVERAL.replace('replication', 'single');
  await using app = await AppFolder.create(yaml, { env: { TMPDIR: temporary.path } });
  await app.must('up', '--detach');
  const hasFolder = (): boolean =>
    readdirSync(temporary.path).some((name) => name.startsWith('holdfast-drill-'));
  const migrates = (): boolean => app.processes().some(({ command }) => command.includes('migrate'));
  const verb = app.start(['drill', 'kill-migrator', '--calm', '1s']);
  await eventually('the migrator is at work', () => hasFolder() && migrates());
  verb.signal('SIGKILL');
  await verb.result;
  await eventually('nothing is left', () => !migrates() && !hasFolder());
});

/** Its page names the script of its build. A build without a bundle has no script at all, so no other version can stand in. */
const BUILT_PAGE = `const [script, bundle] = require('node:fs').readFileSync('build', 'utf8').split(' ');
process.once('SIGTERM', () => setTimeout(process.exit, 500));
require('node:http').createServer(({ url }, response) => {
  if (url === '/') response.writeHead(200, { 'content-type': 'text/html' }).end('<script src="' + script + '"></script>');
  else response.writeHead(url === script && bundle ? 200 : 404).end(bundle);
}).listen(process.env.PORT, process.env.HOST);
`;

test('a release whose pages do not get their script fails', async () => {
  await using app = await AppFolder.create(
    'name: shop\ntesting: true\nservices: { web: { run: node page.cjs, health: { ready: / } } }\n',
    {
      files: { 'page.cjs': BUILT_PAGE, build: '/app-1.js start()' },
    },
  );
  await app.must('up', '--detach');
  const intact = await drill(app, 'restart');
  assert.equal(intact.code, 0, intact.output);
  await app.write('build', '/app-2.js');
  const broken = await drill(app, 'restart');
  assert.equal(broken.code, 1, broken.output);
  assert.match(JSON.stringify(broken.drills), /a page lacks its script or style: GET \/app-2\.js: 404/);
});
