/** The commands that need no cluster, on an imitated macOS. `kubernetes/test/api-server/macos.test.ts` has the others. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempDisposable, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { AS_MACOS } from '@holdfast/testing/programs';

const DIGEST = `sha256:${'0'.repeat(64)}`;
const SHOP = `name: shop
services:
  web: { run: node web.js, image: 'web@${DIGEST}', volumes: { uploads: { path: /uploads } } }
jobs: { nightly: { service: web, command: 'true', schedule: '0 3 * * *' } }
database: { topology: replication }
migrations: { path: ./migrations }
ledger: { store: database }
backup: { to: ../archive }
smoke: [{ path: / }]
`;
const files = { 'migrations/V1__a.sql': 'CREATE TABLE a (id INT PRIMARY KEY);\n' };
const env = { ...AS_MACOS, KUBECONFIG: '/dev/null', HOLDFAST_OFFLINE: '1' };

const FOR_A_MACHINE =
  `up, up --detach, up --dry-run, down, install-service --user, controller, doctor, doctor --production, status, logs,
  open, dashboard, metrics, scale web=2, restart web, explain alice, run web -- true, rollout status, job run nightly, maintenance on,
  notify test, secret set mail password, secret list, database status, database shell, database dump ../dump.sql, database top,
  database import migrations/V1__a.sql, database tunnel, database rotate, volume import uploads migrations,
  volume export uploads ../uploads, backup now, backup key, site follow, site status, restore --to latest --yes, restore --into ../copy,
  migrate status, migrate run, ledger tail orders, smoke, capacity --yes, drill all --yes`.split(/,\s+/);

const REFUSAL =
  'holdfast: an application runs on this machine only under Linux, so use a cluster: holdfast deploy --context NAME, and the same flag for the other commands\n';

test('on macOS, each command for a machine refuses in one sentence, and creates nothing', async () => {
  await using folder = await AppFolder.create(SHOP.replace('../archive', '../archive, site: {}'), {
    files,
    env,
  });
  const listing = (): Promise<string[]> => readdir(join(folder.path, '..'), { recursive: true });
  const before = await listing();
  const others = [];
  for (const line of FOR_A_MACHINE) {
    const { code, stdout, stderr } = await folder.run(line.split(' '));
    if (code !== 2 || stdout + stderr !== REFUSAL) others.push({ line, code, said: stdout + stderr });
  }
  assert.deepEqual(others, []);
  assert.deepEqual(await listing(), before);
});

test('on macOS, the commands that only read and write files work', async () => {
  await using folder = await AppFolder.create(SHOP, { files, env });
  for (const [line, output] of [
    ['render --objects', /kind: StatefulSet/],
    [`export ../chart --holdfast-image holdfast@${DIGEST}`, /helm/],
    ['schema', /"services"/],
    ['completion zsh', /holdfast/],
  ] as const) {
    const { stdout, stderr } = await folder.must(...line.split(' '));
    assert.match(stdout, output);
    assert.doesNotMatch(stderr, /needs Linux/);
  }
});

test('on macOS, init recommends a cluster, with and without a Compose file', async () => {
  const project = {
    'package.json': '{ "scripts": { "start": "node web.js" } }',
    Dockerfile: 'FROM node:26\n',
  };
  const compose = { 'compose.yaml': 'services: { web: { build: ., ports: ["8080:8080"] } }' };
  for (const given of [project, { ...project, ...compose }]) {
    await using folder = await AppFolder.create('', { files: given, env });
    await rm(join(folder.path, 'holdfast.yaml'));
    const { stdout, stderr } = await folder.must('init');
    assert.match(stdout, /holdfast deploy --create-namespace --context \./);
    assert.doesNotMatch(stdout + stderr, /holdfast up|needs Linux/);
  }
});

test("on macOS, migrations are tried on a shadow server, and a running command's shadow is left alone", async () => {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'holdfast-macos-'));
  const [inUse, abandoned] = [process.pid, 2 ** 30].map((pid) => `holdfast-shadow-${pid}-0-a`) as [
    string,
    string,
  ];
  for (const name of [inUse, abandoned]) await writeFile(join(temporary.path, name), '');
  await using folder = await AppFolder.create(SHOP, {
    files: { ...files, 'migrations/V2__b.sql': 'ALTER TABLE missing ADD n INT;\n' },
    env: { ...env, TMPDIR: temporary.path, XDG_CACHE_HOME: join(temporary.path, 'cache') },
  });
  const { code, stdout, stderr } = await folder.run(['migrate', 'lint', 'migrations']);
  assert.equal(code, 1, stdout + stderr);
  assert.match(stdout + stderr, /V2__b\.sql[^]*missing' doesn't exist/);
  assert.doesNotMatch(stderr, /needs Linux: spawn/);
  assert.deepEqual(
    (await readdir(temporary.path)).filter((name) => name.includes('shadow')),
    [inUse],
  );
});

test('the imitation hides /proc, and a missing program is then one for Homebrew', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-macos-'));
  const script = join(folder.path, 'holdfast.js');
  await writeFile(
    script,
    `import { identify, requireProgram } from '${import.meta.resolve('@holdfast/base/processes')}';
    console.log(identify(process.pid));
    try { requireProgram('mariadb-dump', '', []); } catch (error) { console.log(error.message); }`,
  );
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [script], { env: AS_MACOS });
  assert.equal(stdout, 'undefined\nmariadb-dump is not installed. Install it: brew install mariadb\n');
  assert.match(stderr, /needs Linux: readFileSync \/proc\//);
});
