/** Runs `secret`, `migrate`, `smoke`, `open`, `run` and `down` against a small application in a named environment. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { realpath } from 'node:fs/promises';
import { get } from 'node:http';
import { dirname, join } from 'node:path';
import { before, it } from 'node:test';
import { until } from '@holdfast/testing/until';
import { AppFolder, type Running } from '@holdfast/machine/testing/app-folder';
import { program } from '@holdfast/testing/programs';
import { newerMariadb } from '@holdfast/testing/second-mariadb';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { removeNamespace } from '../../support/remove-namespace.ts';

/** A timeout for a busy machine, in ms. */
const WITHIN = 45_000;
const NAMESPACE = 'one-off';
const FLAGS = ['--environment', 'production'];
const FILE = `name: notes
services:
  web:
    image: localhost/notes:1
    health: { ready: /ready }
    stop: 1s
    env: { GREETING: { secret: texts, key: greeting } }
routes: { /: web }
router: { instances: 1 }
database: { topology: single }
migrations: { path: migrations }
smoke: [{ path: /ready, status: 204 }]
environments:
  production: { context: ., namespace: ${NAMESPACE}, values: [production.yaml] }
`;
const FIRST = 'CREATE TABLE note (id INT PRIMARY KEY);\nTRUNCATE TABLE note;\n';

/** Uses a new connection each time, as a connection does not outlive its router. */
function statusOf(url: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    get(url, { agent: false }, (response) => resolve(response.resume().statusCode)).on('error', reject);
  });
}

export function oneOffCommands(resources: AsyncDisposableStack): void {
  let app: DeployedFolder;
  let env: Record<string, string>;
  before(async () => {
    const holdfast = await sharedHoldfast.get();
    resources.defer(() => removeNamespace(holdfast.cluster, NAMESPACE));
    // The shadow database needs the series of the cluster's server, and finds its system tables beside the program itself.
    const server = dirname(await realpath(join((await newerMariadb()).server, 'mariadbd')));
    env = { KUBECONFIG: holdfast.cluster.kubeconfig, PATH: `${server}:${process.env['PATH']}` };
    const files = {
      'migrations/V1__note.sql': FIRST,
      'next/V1__note.sql': FIRST,
      'production.yaml': 'services: { web: { instances: { min: 1 } } }',
    };
    app = new DeployedFolder(
      holdfast,
      resources.use(await AppFolder.create(FILE, { env, files })),
      NAMESPACE,
    );
  });

  const sql = (text: string): Promise<string> => app.must('database', 'shell', '-e', text);
  const start = (...args: readonly string[]): Running => app.folder.start(['run', 'web', ...FLAGS, ...args]);
  const printed = (running: Running, pattern: RegExp): Promise<unknown> =>
    until(`it prints ${String(pattern)}`, WITHIN, () =>
      Promise.resolve(pattern.test(running.output())),
    ).catch(() => assert.fail(running.output()));
  const nothingIsLeft = (): Promise<unknown> =>
    until(
      'no Job or pod of a command is left',
      WITHIN,
      async () => !(await app.kubectl('get', 'jobs,pods', '-o', 'name')).includes('notes-run-'),
    );

  it('names a missing secret and changes nothing, and deploys once it is set', async () => {
    const refused = await app.folder.run(['deploy', 'production', '--create-namespace']);
    assert.equal(refused.code, 2);
    assert.match(refused.stderr, /holdfast secret set texts greeting --context \. --namespace one-off/);
    assert.doesNotMatch(await app.kubectl('get', 'namespaces'), /one-off/);
    for (const key of ['greeting', 'other'])
      assert.equal((await app.folder.pipe('hello\n', ['secret', 'set', 'texts', key, ...FLAGS])).code, 0);
    await app.folder.must('deploy', 'production');
    assert.match((await app.folder.must('status', ...FLAGS)).stdout, /1 of 1 ready/);
    await app.folder.must('diff', 'production');
  });

  it("lists and removes secrets, and refuses to set Holdfast's own", async () => {
    assert.match(
      await app.must('secret', 'list'),
      /^texts greeting +set +services\.web\.env\.GREETING\ntexts other +set +not used by the file\n$/,
    );
    await app.must('secret', 'remove', 'texts', 'other');
    assert.deepEqual(await app.select(['secret/texts'], '.data'), [
      JSON.stringify({ greeting: btoa('hello') }),
    ]);
    const { stderr } = await app.folder.pipe('x', ['secret', 'set', 'notes-internal', 'token', ...FLAGS]);
    assert.match(stderr, /Holdfast manages the Secret/);
  });

  it('plans, lints and verifies local files against the database', async () => {
    await app.folder.write('next/V2__title.sql', 'ALTER TABLE note ADD title TEXT;\n');
    assert.match(await app.must('migrate', 'plan'), /nothing is pending/);
    assert.match(await app.must('migrate', 'plan', 'next'), /V2__title.sql:1: .*\n +table note: is changed/);
    assert.match((await app.run('migrate', 'status', 'next')).stdout, /1 applied, 1 pending/);
    await app.must('migrate', 'lint', 'next');
    assert.match(await app.must('migrate', 'verify'), /what 2 statements lead to/);
    assert.match(await app.must('migrate', 'check-tables', '--topology', 'galera'), /all tables are safe/);
  });

  it('repairs an interrupted migration, after which the release continues', async () => {
    await sql("UPDATE holdfast_migration SET state = 'running' WHERE version = '1' AND statement = 2");
    await app.folder.write('migrations/V2__title.sql', 'ALTER TABLE note ADD title TEXT;\n');
    const stuck = await app.folder.run(['deploy', 'production', '--timeout', '45s']);
    assert.match(stuck.stdout + stuck.stderr, /migrate repair --applied V1:2/);
    assert.match(
      await app.must('migrate', 'repair', '--applied', 'V1:2', '--reason', 'empty'),
      /applied now/,
    );
    await app.must('migrate', 'run');
    await sql("INSERT INTO note VALUES (1, 'kept')");
  });

  it('sends the smoke requests', async () => {
    assert.match(await app.must('smoke'), /GET \/ready {2}204/);
  });

  it('keeps a local port working when the router is replaced', async () => {
    const open = app.folder.start(['open', ...FLAGS]);
    await printed(open, /until Ctrl-C/);
    const url = new URL('/ready', /http:\/\/127\.0\.0\.1:\d+/.exec(open.output())?.[0]);
    assert.equal(await statusOf(url.href), 204);
    const taken = await app.run('open', '--port', url.port);
    assert.deepEqual([taken.code, taken.stderr.includes('cannot be used')], [2, true], taken.stderr);
    await app.kubectl('delete', 'pods', '--selector=app.kubernetes.io/name=router', '--wait=false');
    assert.equal(await statusOf(url.href), 204, open.output());
    open.signal('SIGINT');
    assert.equal((await open.result).code, 0, open.output());
  });

  it("runs a command with the service's environment, its arguments, stdin and exit code", () => {
    const script = 'echo "$GREETING $1"; cat; echo problem >&2; exit 7';
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [program, 'run', 'web', ...FLAGS, '--', 'sh', '-c', script, 'sh', "$(GREETING) 'a'"],
      {
        cwd: app.folder.path,
        env: { ...process.env, ...env },
        input: 'in\n',
        encoding: 'utf8',
        timeout: WITHIN,
      },
    );
    assert.deepEqual([status, stdout], [7, "hello $(GREETING) 'a'\nin\n"], stderr);
    assert.match(stderr, /problem\n$/);
  });

  it("runs a command with the migrator's account, and reports a missing program", async () => {
    const [own, migrator, missing] = await Promise.all([
      start('--', 'printenv', 'DATABASE_USER').result,
      start('--migrator', '--', 'printenv', 'DATABASE_USER').result,
      start('--', 'no-such-program').result,
    ]);
    assert.match(own.stdout, /web/, own.stderr);
    assert.equal(migrator.stdout, 'holdfast-migrator\n', migrator.stderr);
    assert.equal(missing.code, 127, missing.stderr);
  });

  it('forwards an interrupt, and leaves nothing behind even when it is killed', async () => {
    const script = 'trap "exit 9" TERM; echo started; sleep 600 & wait';
    const interrupted = start('--', 'sh', '-c', script);
    const killed = start('--', 'sh', '-c', script);
    for (const running of [interrupted, killed]) await printed(running, /started/);
    interrupted.signal('SIGINT');
    killed.signal('SIGKILL');
    assert.equal((await interrupted.result).code, 9, interrupted.output());
    await nothingIsLeft();
  });

  it('refuses to stop an App whose data would be deleted', async () => {
    await app.kubectl('annotate', 'app', 'notes', 'holdfast.dev/delete-data=true');
    const data = ['pvc/data-notes-database-0', 'secret/notes-database'];
    const owners = (): Promise<string[]> => app.select(data, '.items[*].metadata.ownerReferences[*].kind');
    await until('the claim and the passwords are owned', WITHIN, async () => (await owners()).length === 2);
    const { code, stderr } = await app.run('down');
    assert.deepEqual([code, stderr.includes('would be deleted with it')], [2, true], stderr);
    await app.kubectl('annotate', 'app', 'notes', 'holdfast.dev/delete-data-');
    await until('neither is owned', WITHIN, async () => (await owners()).length === 0);
  });

  it('stops every pod, and keeps the volume', async () => {
    assert.match(await app.must('down'), /the data is kept/);
    assert.deepEqual(await app.select(['apps,deployments,statefulsets'], '.items[*].metadata.name'), []);
    assert.match(await app.must('down'), /There is no App "notes"/);
    assert.deepEqual(await app.select(['pvc'], '.items[*].metadata.name'), ['data-notes-database-0']);
  });
}
