/** Declared accounts, the slow query log and growing volumes on a cloud's disks. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { before, it } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { parse } from 'yaml';
import { toYaml } from '@holdfast/base/yaml';
import { connectionOptions } from '@holdfast/mariadb';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { clientOutput, tunnel, type TestTunnel } from '../../../machine/support/declared-accounts.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { ReplicatedApp } from '../../support/replicated-app.ts';

const NAMESPACE = 'accounts';
const DATABASE = {
  storage: '1Gi',
  maxStorage: '2Gi',
  settings: { slow_query_log: true, long_query_time: 0.2, max_connections: 40 },
  accounts: { analyst: { access: 'read', timeLimit: '1s' }, support: { access: 'write' } },
};

export function databaseAccounts(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: ReplicatedApp;
  let folder: AppFolder;
  let flags: string[];
  let analyst: TestTunnel;

  const kubectl = (...args: string[]): Promise<string> =>
    holdfast.cluster.kubectl([...flags.slice(2), ...args]);
  const reads = (sql: string, expected: RegExp): Promise<void> =>
    app.until(`${sql} gives ${String(expected)}`, async () => expected.test(await analyst.sql(sql)));
  const untilSizes = (expected: string): Promise<void> =>
    app.until(
      `the volumes have ${expected}`,
      async () =>
        (await kubectl('get', 'pvc', '-o', 'jsonpath={.items[*].status.capacity.storage}')).trim() ===
        expected,
    );

  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = resources.use(await ReplicatedApp.start(holdfast, NAMESPACE, DATABASE));
    flags = ['--context', '.', '--namespace', app.namespace];
    const env = { KUBECONFIG: holdfast.cluster.kubeconfig };
    folder = resources.use(
      await AppFolder.create('name: ledger\nservices: { notes: { image: localhost/notes:1 } }\n', { env }),
    );
    analyst = resources.use(await tunnel(folder, '--login', 'analyst', ...flags));
  });

  it('lets an analyst read what a writer has written, from a local client', async () => {
    await using support = await tunnel(folder, '--login', 'support', ...flags);
    assert.equal(await support.sql('INSERT INTO written VALUES (7)'), '');
    assert.equal(await analyst.sql('SELECT id FROM written'), '7');
    assert.match(await analyst.sql('DELETE FROM written'), /ERROR 1142/);
  });

  it("opens a tunnel with only the manual's role, which reveals no password", async () => {
    const page = await readFile(
      new URL('../../../../docs/guides/database-accounts.md', import.meta.url),
      'utf8',
    );
    const role = (/```yaml\n(apiVersion: rbac[^`]*)/.exec(page)?.[1] ?? '').replaceAll('shop-', 'ledger-');
    await holdfast.cluster.kubectl([...flags.slice(2), 'apply', '-f', '-'], role);
    await kubectl('create', 'serviceaccount', 'analyst');
    await kubectl(
      'create',
      'rolebinding',
      'analyst',
      '--role=database-tunnel',
      `--serviceaccount=${app.namespace}:analyst`,
    );
    const config = parse(await kubectl('config', 'view', '--flatten', '--minify')) as {
      users: { name: string }[];
    };
    const user = { token: (await kubectl('create', 'token', 'analyst')).trim() };
    const files = {
      kubeconfig: toYaml({ ...config, users: config.users.map(({ name }) => ({ name, user })) }),
    };
    await using own = await AppFolder.create('name: ledger\n', { files, env: { KUBECONFIG: 'kubeconfig' } });
    await using plain = await tunnel(own, ...flags);
    const url = Object.assign(new URL(analyst.url), { port: new URL(plain.url).port });
    assert.equal(await clientOutput(url.href, 'SELECT id FROM written'), '7');
    assert.notEqual((await own.run(['database', 'url', '--login', 'analyst', ...flags])).code, 0);
  });

  it('aborts a statement at the time limit, and logs it', async () => {
    assert.match(await analyst.sql('SELECT SLEEP(30) AS marker FROM written'), /ERROR 1969/);
    await app.until('it is logged', async () =>
      (await app.verb('logs', 'database')).includes('SLEEP(30) AS marker'),
    );
  });

  it('names a service that uses up its connections, and still opens a shell', async () => {
    await using notes = await tunnel(folder, '--login', 'notes', ...flags);
    await using held = new AsyncDisposableStack();
    const leak = async (): Promise<never> => {
      for (;;)
        held.adopt(await createConnection(connectionOptions(notes.url)), (connection) => connection.end());
    };
    await assert.rejects(leak(), { errno: 1226 });
    await app.until('it is named', async () =>
      (await folder.run(['status', ...flags])).stdout.includes('notes uses all'),
    );
    assert.match(await app.verb('database', 'shell', '-e', 'SELECT id FROM written'), /7/);
  });

  it('prints what production lacks', async () => {
    const { code, stdout } = await folder.run(['doctor', '--production', ...flags]);
    assert.equal(code, 1);
    assert.match(stdout, /# under services\.notes\n {4}resources:\n {6}cpu: 250m/);
  });

  it('grows a volume that fills up, to the limit and without a restart', async () => {
    const [{ metadata } = assert.fail('there is no pod')] = await app.pods();
    const inPod = (command: string): Promise<string> =>
      kubectl('exec', metadata.name, '--', 'sh', '-c', `cd /var/lib/holdfast && ${command}`);
    const fillTo = async (share: number): Promise<void> => {
      const [size = 0, used = 0] = (await inPod('df --output=size,used . | tail -1'))
        .trim()
        .split(/\s+/)
        .map(Number);
      await inPod(`fallocate -l ${Math.round(size * share - used)}K filler-${share}`);
    };
    await fillTo(0.78);
    await untilSizes('2Gi');
    await fillTo(0.85);
    await app.until('the App warns at the limit', async () =>
      /its volume is 8\d % full/.test(await kubectl('get', 'app', 'ledger', '-o', 'json')),
    );
    await inPod('rm filler-*');
    assert.equal(
      (await kubectl('get', 'pvc', '-o', 'jsonpath={.items[*].spec.resources.requests.storage}')).trim(),
      '2Gi',
    );
    assert.equal((await app.pods())[0]?.metadata.uid, metadata.uid);
    await app.until('the claim has the size too', async () =>
      (await app.conditions()).every(({ type }) => type !== 'VolumeAsWanted'),
    );
  });

  it('gives new servers the grown size, and keeps the tunnel working through a change of the primary', async () => {
    await app.become({ ...DATABASE, topology: 'replication', instances: 2 });
    await untilSizes('2Gi 2Gi');
    await reads('SELECT @@hostname, id FROM written', /^ledger-database-0\t7$/);
    await using replica = await tunnel(folder, '--login', 'analyst', '--read', ...flags);
    assert.equal(await replica.sql('SELECT @@hostname'), 'ledger-database-1');
    await kubectl('delete', 'pod', 'ledger-database-0', '--wait=false');
    await reads('SELECT @@hostname, id FROM written', /^ledger-database-1\t7$/);
    await app.well(2);
  });

  it('ends the connections of an account that is rotated or removed', async () => {
    let untilClosed = await analyst.hold();
    await app.verb('database', 'rotate', '--login', 'analyst');
    await untilClosed();
    assert.match(await analyst.sql('SELECT 1'), /ERROR 1045/);
    await using renewed = await tunnel(folder, '--login', 'analyst', ...flags);
    untilClosed = await renewed.hold();
    await app.apply({
      ...DATABASE,
      topology: 'replication',
      instances: 2,
      accounts: { support: { access: 'write' } },
    });
    await untilClosed();
    assert.match(await renewed.sql('SELECT 1'), /ERROR 1045/);
    await app.until(
      'its password is gone',
      async () => !(await app.secrets()).has('holdfast-reader-analyst'),
    );
  });
}
