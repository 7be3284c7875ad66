/**
 * Runs the shell, dumps and imports with `--context`, as a user who has only the documented permissions. Each test continues
 * from the previous one.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '@holdfast/testing/until';
import { dumpFile } from '../../../machine/database/dumps/shop.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { program } from '@holdfast/testing/programs';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import type { ReplicatedApp } from '../../support/replicated-app.ts';
import { NAMESPACE, singleServer } from './installations.ts';

const WHERE = ['--context', '.', '--namespace', NAMESPACE];
const FILE =
  'name: ledger\nservices: { notes: { run: none } }\ndatabase: { topology: single }\nmigrations: {}\n';
const MIGRATIONS = { 'migrations/V1__written.sql': 'CREATE TABLE written (id BIGINT PRIMARY KEY);\n' };
const WITHIN = 60_000;
const SHOP =
  "SELECT CONCAT_WS(' ', name, HEX(photo), sold) AS shop FROM customer JOIN best USING (name), sales";
const SHOP_ROW = 'shop\nZoë 🐙 00FF27225C0A0D1A3B80C328 3\n';

export function dumps(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: ReplicatedApp;
  let folder: AppFolder;
  const kubectl = (...args: string[]): Promise<string> =>
    holdfast.cluster.kubectl(['-n', NAMESPACE, ...args]);
  const must = async (...args: string[]): Promise<string> => (await folder.must(...args, ...WHERE)).stdout;
  const sql = (text: string, ...more: string[]): Promise<string> =>
    must('database', 'shell', '-e', text, ...more);

  async function allow(role: string, verbs: string, resource: string): Promise<void> {
    await kubectl('create', 'role', role, `--verb=${verbs}`, `--resource=${resource}`);
    await kubectl('create', 'rolebinding', role, `--role=${role}`, `--serviceaccount=${NAMESPACE}:operator`);
    resources.defer(async () => {
      await kubectl('delete', 'role,rolebinding', role);
    });
  }

  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = await singleServer.get();
    const env = { KUBECONFIG: holdfast.cluster.kubeconfig };
    const administrator = resources.use(await AppFolder.create(FILE, { files: MIGRATIONS, env }));
    await administrator.must('database', 'dump', 'before.sql', ...WHERE);
    resources.defer(async () => {
      await administrator.must('database', 'import', 'before.sql', '--replace', ...WHERE);
    });
    await kubectl('create', 'serviceaccount', 'operator');
    resources.defer(async () => {
      await kubectl('delete', 'serviceaccount', 'operator');
    });
    await allow('apps', 'get', 'apps.holdfast.dev');
    await allow('pods', 'list', 'pods');
    await allow('jobs', 'list,delete', 'jobs');
    const config = JSON.parse(await kubectl('config', 'view', '--minify', '--flatten', '-o', 'json')) as {
      users: { user: object }[];
    };
    const token = (await kubectl('create', 'token', 'operator')).trim();
    for (const entry of config.users) entry.user = { token };
    folder = await AppFolder.create(FILE, {
      files: { ...MIGRATIONS, kubeconfig: JSON.stringify(config) },
      env: { KUBECONFIG: 'kubeconfig' },
    });
    resources.use(folder);
  });

  it('name the permission that they lack', async () => {
    const { code, stderr } = await folder.run(['database', 'shell', '-e', 'DO 1', ...WHERE]);
    assert.equal(code, 2, stderr);
    assert.match(stderr, /get and create on pods\/exec/);
    await allow('exec', 'get,create', 'pods/exec');
  });

  it("import MySQL's dump, after which a baseline lets the migrations run", async () => {
    assert.match(
      await must('database', 'import', dumpFile('mysql8.sql'), '--replace'),
      /migrate baseline VERSION.* --context \./,
    );
    assert.equal(await sql(SHOP), SHOP_ROW);
    await must('migrate', 'baseline', 'none', '--reason', 'imported a dump');
    await until(
      'the migration is applied again',
      WITHIN,
      async () => (await sql("SHOW TABLES LIKE 'written'")) !== '',
    );
    await app.ready();
    assert.equal((await folder.run(['database', 'shell', '-e', 'oops', ...WHERE])).code, 1);
  });

  it('give a prompt on a terminal', async () => {
    const command = [process.execPath, program, 'database', 'shell', ...WHERE]
      .map((word) => `'${word}'`)
      .join(' ');
    const env = { ...process.env, KUBECONFIG: 'kubeconfig' };
    const terminal = spawn('script', ['-qec', command, '/dev/null'], {
      cwd: folder.path,
      env,
      timeout: WITHIN,
    });
    const closed = once(terminal, 'close');
    let screen = '';
    terminal.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));
    const shows = (text: string): Promise<void> =>
      until(text, WITHIN / 2, () => Promise.resolve(screen.includes(text))).catch(() => assert.fail(screen));
    await shows('[ledger]>');
    terminal.stdin.write("SELECT UPPER('köln');\r");
    await shows('| KÖLN');
    terminal.stdin.write('quit\r');
    assert.deepEqual(await closed, [0, null]);
  });

  it('dump and import 30 MB of binary rows', async (t) => {
    await sql(
      'CREATE TABLE big (id INT PRIMARY KEY, b BLOB) SELECT seq AS id, RANDOM_BYTES(1000) AS b FROM seq_1_to_30000',
    );
    const checksum = await sql('CHECKSUM TABLE big');
    await must('database', 'dump', 'all.sql');
    assert.match(await readFile(join(folder.path, 'all.sql'), 'latin1'), /-- Dump completed.*\n$/);
    t.diagnostic(await must('database', 'import', 'all.sql', '--replace'));
    assert.equal(await sql('CHECKSUM TABLE big'), checksum);
  });

  it('give a slow reader the whole dump', async () => {
    const env = { ...process.env, KUBECONFIG: 'kubeconfig' };
    const dump = spawn(process.execPath, [program, 'database', 'dump', ...WHERE], { cwd: folder.path, env });
    const closed = once(dump, 'close');
    let bytes = 0;
    let end = '';
    for await (const chunk of dump.stdout as AsyncIterable<Buffer>) {
      end = (end + chunk.toString('latin1')).slice(-100);
      // The last megabytes are in the sockets' buffers for longer than the 5 s between two pings.
      if ((bytes += chunk.length) > 27e6) await delay(chunk.length / 300);
    }
    assert.deepEqual(await closed, [0, null]);
    assert.match(end, /-- Dump completed.*\n$/);
  });

  it('leave nothing running in the pod after kill -9', async () => {
    const programs = async (): Promise<string[]> =>
      (await kubectl('exec', 'ledger-database-0', '--', 'sh', '-c', 'cat /proc/[0-9]*/comm || true')).split(
        '\n',
      );
    // Nothing reads the dump, so it cannot finish.
    const env = { ...process.env, KUBECONFIG: 'kubeconfig' };
    const dump = spawn(process.execPath, [program, 'database', 'dump', ...WHERE], { cwd: folder.path, env });
    try {
      await until('the dump runs', WITHIN, async () => (await programs()).includes('mariadb-dump'));
    } finally {
      dump.kill('SIGKILL');
    }
    await until(
      'it has stopped',
      WITHIN,
      async () => !(await programs()).some((name) => /^(?:bash|mariadb-dump)$/.test(name)),
    );
    await sql('DROP TABLE big');
  });
}
