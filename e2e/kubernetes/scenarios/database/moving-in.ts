/** What an existing application brings to a cluster: a gRPC service, files for its volumes, a crontab and a running database. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { it } from 'node:test';
import { stringify } from 'yaml';
import { dumpFile } from '../../../machine/database/dumps/shop.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { channel, ECHO_COMMAND, echoCall } from '@holdfast/testing/http2-service';
import { startMariadb, testAccounts } from '@holdfast/mariadb-ha/testing/mariadb';
import { checkTransfers } from '../../../machine/support/volume-transfers.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { NOTES } from '../../support/small-app.ts';

const FILE = stringify({
  name: 'shop',
  services: {
    api: {
      image: NOTES.image,
      command: ECHO_COMMAND,
      protocol: 'h2c',
      instances: { min: 1 },
      volumes: { uploads: { path: '/uploads' }, own: { path: '/own', perInstance: true } },
    },
  },
  jobs: { report: { service: 'api', command: 'true', schedule: '0\t9 */1 * SAT-SUN' } },
  database: { topology: 'galera' },
});

export function movingIn(): void {
  it('an existing application moves to a cluster', async (t) => {
    const holdfast = await sharedHoldfast.get();
    await using namespace = await holdfast.namespace('moving-in');
    const { user, password } = testAccounts.admin;
    const env = { KUBECONFIG: holdfast.cluster.kubeconfig, HOLDFAST_SOURCE_PASSWORD: password };
    await using folder = await AppFolder.create(FILE, { env });
    const app = new DeployedFolder(holdfast, folder, namespace.name);
    await app.must('deploy');
    assert.match(await app.kubectl('get', 'cronjobs'), /0 9 \* \* 6,0/);

    await t.test('a gRPC stream outlasts scaling', async () => {
      using session = channel(await app.url('shop'));
      await echoCall(session, 'ann', () => app.must('scale', 'api=2'));
      await Promise.all(['bob', 'eve'].map((name) => echoCall(session, name)));
    });

    await t.test('files move in and out, and the service can change them', async () => {
      await checkTransfers(folder, (...args) => app.run(...args));
      await app.kubectl('exec', 'shop-api-1', '--', 'rm', '/own/new', '/uploads/a b/photo');
    });

    await t.test('a running database is copied to every server', async () => {
      const source = await startMariadb(testAccounts);
      t.after(() => source.close());
      const login = ['--no-defaults', '--protocol=tcp', `--port=${source.port}`, `--user=${user}`];
      const input = `CREATE DATABASE shop; USE shop;\n${await readFile(dumpFile('shop.sql'), 'latin1')}`;
      execFileSync('mariadb', login, {
        env: { ...process.env, MYSQL_PWD: password },
        input: Buffer.from(input, 'latin1'),
      });
      await app.must(
        'database',
        'import',
        '--from',
        `mysql://${user}@127.0.0.1:${source.port}/shop`,
        '--allow-no-primary-key',
      );
      assert.match(await app.must('database', 'shell', '-e', 'SELECT name FROM best'), /Zoë 🐙/);
      await app.must('database', 'verify');
    });
  });
}
