/** Backs the example up on a cluster, to S3 and to a volume, and restores it. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, it } from 'node:test';
import { S3Server } from '../backup/s3-server.ts';
import { assertRefused, createShop, inBucket, must, order, start } from '../backup/shop.ts';
import { until } from '../cluster/until.ts';
import type { AppFolder } from '../support/app-folder.ts';
import { startHoldfast, type Holdfast, type TestNamespace } from './support/holdfast.ts';
import { shopFolder } from './support/shop-folder.ts';

const WITHIN = 300_000;

class Shop {
  readonly holdfast: Holdfast;
  readonly folder: AppFolder;
  readonly namespace: string;

  constructor(holdfast: Holdfast, folder: AppFolder, namespace: string) {
    [this.holdfast, this.folder, this.namespace] = [holdfast, folder, namespace];
  }

  run(...args: string[]): ReturnType<AppFolder['run']> {
    return this.folder.run([...args, '--context', '.', '--namespace', this.namespace], WITHIN);
  }

  async must(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args);
    assert.equal(code, 0, `${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.holdfast.cluster.kubectl(['-n', this.namespace, ...args]);
  }

  async sql(text: string): Promise<string> {
    return (await this.must('database', 'shell', '-e', text)).split('\n')[1] ?? '';
  }

  ids(): Promise<string> {
    return this.sql('SELECT GROUP_CONCAT(id ORDER BY id) FROM orders');
  }

  untilExit(code: number, ...args: string[]): Promise<unknown> {
    return until(
      `${args.join(' ')} exits with ${code}`,
      WITHIN,
      async () => (await this.run(...args)).code === code,
    );
  }

  giveCredentials({ env }: S3Server): Promise<string> {
    const metadata = { name: 's3' };
    const secret = JSON.stringify({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: env });
    return this.holdfast.cluster.kubectl(['-n', this.namespace, 'apply', '-f', '-'], secret);
  }
}

async function smallShop(
  holdfast: Holdfast,
  namespace: string,
  lines: string,
  env: Readonly<Record<string, string>> = {},
): Promise<Shop> {
  const folder = await shopFolder(holdfast.cluster, env);
  await folder.edit('database:\n  topology: single\n', `${lines}\n  memory: 32Mi\n`);
  await folder.write('migrations/V20__orders.sql', 'CREATE TABLE orders (id INT PRIMARY KEY);\n');
  return new Shop(holdfast, folder, namespace);
}

describe('backups on a cluster', () => {
  let holdfast: Holdfast;
  before(async () => void (holdfast = await startHoldfast()));
  after(() => holdfast?.[Symbol.asyncDispose]());

  describe('in S3, of a replicated database', () => {
    const resources = new AsyncDisposableStack();
    let s3: S3Server;
    let shop: Shop;
    let namespace: TestNamespace;
    before(async () => {
      // Pods reach this machine at the address of the API server.
      const [, host] = /https:\/\/([\d.]+):/.exec(await readFile(holdfast.cluster.kubeconfig, 'utf8')) ?? [];
      s3 = resources.use(await S3Server.start(host));
      namespace = resources.use(await holdfast.namespace('backed-up'));
      const lines = `backup: { ${inBucket(s3)}, secret: s3 }\ndatabase:\n  topology: replication`;
      shop = await smallShop(holdfast, namespace.name, lines, s3.env);
      resources.use(shop.folder);
      await shop.folder.write('vars.env', 'MAIL_PASSWORD=5eCret\n');
      await shop.folder.edit('  login:\n', '  login:\n    envFrom: [{ file: vars.env }]\n');
      await shop.folder.write('port.yaml', 'router: { service: NodePort, nodePort: 30481 }\n');
      await shop.giveCredentials(s3);
      await shop.must('deploy', '--values', 'port.yaml');
      await shop.untilExit(0, 'backup', 'status');
      await shop.sql('INSERT INTO orders VALUES (1), (2)');
      await shop.untilExit(0, 'database', 'status');
    });
    after(() => resources.disposeAsync());

    it('follows a failover', async () => {
      const { members } = (
        JSON.parse(await shop.must('status', '--json')) as {
          database: { members: { id: string; role: string }[] };
        }
      ).database;
      await shop.kubectl('delete', 'pod', members.find(({ role }) => role === 'primary')?.id ?? '');
      await shop.untilExit(0, 'database', 'status');
      await shop.sql('INSERT INTO orders VALUES (3)');
      await shop.must('drill', 'restore');
      await shop.must('drill', 'divergence');
      await shop.must('backup', 'verify');
    });

    it('reports an unreachable store in the exit code, a condition and an Event', async () => {
      s3.behaviour = 'away';
      await shop.sql('INSERT INTO orders VALUES (4)');
      await shop.kubectl('wait', 'app/community', '--for=condition=BackedUp=False', '--timeout=120s');
      assertRefused(await shop.run('status'), 1, /are not archived: s3:\/\/backups\/shop cannot be reached/);
      await until('there is an Event', WITHIN, async () =>
        /Warning +BackupFailed/.test(await shop.kubectl('get', 'events')),
      );
      s3.behaviour = 'correct';
      await shop.kubectl('wait', 'app/community', '--for=condition=BackedUp', '--timeout=120s');
    });

    it('makes a staging copy in another namespace, which has no backup', async () => {
      await using staging = await holdfast.namespace('staging');
      const copy = new Shop(holdfast, shop.folder, staging.name);
      const secretIn = (one: Shop, name: string): Promise<string> =>
        one.kubectl('get', `secret/${name}`, '-o=jsonpath={.data}');
      assertRefused(await copy.run('restore', '--into', namespace.name), 2, /is not a staging copy/);
      assertRefused(
        await shop.run('restore', '--into', staging.name),
        2,
        /secrets in vars\.env.*--keep vars\.env/,
      );
      await shop.must('restore', '--into', staging.name, '--keep', 'vars.env');
      assert.notEqual(
        await secretIn(copy, 'community-generated'),
        await secretIn(shop, 'community-generated'),
      );
      assert.equal(await secretIn(copy, 's3'), '');
      await copy.untilExit(0, 'status');
      assert.equal(await copy.ids(), '1,2,3,4');
      await copy.sql('INSERT INTO orders VALUES (100)');
      assertRefused(await copy.run('backup', 'now'), 2, /not backed up/);
      await copy.must('deploy', '--values', 'port.yaml');
      assert.equal(await copy.kubectl('get', 'app/community', '-o=jsonpath={.spec.router.nodePort}'), '');
      assertRefused(await copy.run('backup', 'now', '--take-over'), 2, /not backed up/);
      await shop.must('backup', 'status');
    });
  });

  it('in a volume, of a single server: a restore brings back a database whose volume is lost', async () => {
    await using namespace = await holdfast.namespace('in-a-volume');
    const shop = await smallShop(
      holdfast,
      namespace.name,
      'backup: { to: ./backups }\ndatabase:\n  topology: single',
    );
    await using _ = shop.folder;
    // The App that is deployed for a restore must not back its empty database up.
    for (let attempt = 0; attempt < 2; attempt += 1)
      assertRefused(await shop.run('restore', '--from', './backups', '--yes'), 2, /there is no backup in/);
    await shop.kubectl('annotate', 'app/community', 'holdfast.dev/hold-');
    await shop.must('deploy');
    await shop.untilExit(0, 'backup', 'status');
    await shop.sql('INSERT INTO orders VALUES (1)');
    await shop.sql('DELETE FROM orders WHERE id > 0');
    await shop.must('restore', '--before', 'DELETE FROM orders', '--yes');
    assert.match(await shop.kubectl('get', 'events'), /Normal +Restored/);
    await shop.sql('INSERT INTO orders VALUES (2)');
    await shop.must('backup', 'list');
    await shop.kubectl('annotate', 'app/community', 'holdfast.dev/delete-data=true');
    await shop.kubectl(
      'wait',
      'statefulset/community-database',
      '--for=jsonpath={.spec.persistentVolumeClaimRetentionPolicy.whenDeleted}=Delete',
    );
    await shop.kubectl('delete', 'app/community', '--cascade=foreground');
    await shop.kubectl('wait', 'pvc/data-community-database-0', '--for=delete', '--timeout=120s');
    await shop.must('restore', '--from', './backups', '--yes');
    assert.equal(await shop.ids(), '1,2');
    await shop.untilExit(0, 'status');

    // An App that is deleted keeps its volume, whose data is not replaced unasked.
    await shop.untilExit(0, 'backup', 'status');
    await shop.kubectl('delete', 'app/community', '--cascade=foreground');
    for (let attempt = 0; attempt < 2; attempt += 1)
      assertRefused(await shop.run('restore', '--from', './backups'), 2, /are replaced[^]*add --yes/);
    await shop.must('restore', '--from', './backups', '--yes');
    assert.equal(await shop.ids(), '1,2');
  });

  it("from a machine's folder: the archive is copied into the volume", async () => {
    await using namespace = await holdfast.namespace('from-a-machine');
    await using folder = await createShop({ env: { KUBECONFIG: holdfast.cluster.kubeconfig } });
    await start(folder);
    await order(folder, 1);
    await must(folder, 'down');
    const server =
      "require('node:http').createServer((_, response) => response.end()).listen(process.env.PORT)";
    const services = { web: { image: 'localhost/community/login:1', command: `node -e "${server}"` } };
    const database = { topology: 'single', memory: '32Mi' };
    await folder.write(
      'holdfast.yaml',
      JSON.stringify({ name: 'shop', services, database, backup: { to: '../backups' } }),
    );
    const shop = new Shop(holdfast, folder, namespace.name);
    await shop.must('restore', '--from', '../backups', '--yes');
    assert.equal(await shop.ids(), '1');
    await shop.untilExit(0, 'backup', 'status');
  });
});
