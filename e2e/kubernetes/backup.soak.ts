/** Backs the example up on a cluster, to S3 and to a volume, and restores it. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { assertRefused, createShop, inBucket, must, order, start } from '@holdfast/backup/testing/shop';
import { until } from '@holdfast/testing/until';
import { DeployedFolder, WITHIN } from './support/deployed-folder.ts';
import { startHoldfast, type Holdfast, type TestNamespace } from './support/holdfast.ts';
import { shopFolder } from './support/shop-folder.ts';

class Shop extends DeployedFolder {
  async sql(text: string): Promise<string> {
    return (await this.stdout('database', 'shell', '-e', text)).split('\n')[1] ?? '';
  }

  ids(): Promise<string> {
    return this.sql('SELECT GROUP_CONCAT(id ORDER BY id) FROM orders');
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

  describe('in S3', () => {
    const resources = new AsyncDisposableStack();
    let s3: S3Server;
    let shop: Shop;
    let namespace: TestNamespace;
    before(async () => {
      s3 = resources.use(await S3Server.start(holdfast.host));
      namespace = resources.use(await holdfast.namespace('backed-up'));
      const lines = `backup: { ${inBucket(s3)}, secret: s3 }\ndatabase:\n  topology: single`;
      shop = await smallShop(holdfast, namespace.name, lines, s3.env);
      resources.use(shop.folder);
      await shop.folder.write('vars.env', 'MAIL_PASSWORD=5eCret\n');
      await shop.folder.edit('  login:\n', '  login:\n    envFrom: [{ file: vars.env }]\n');
      await shop.folder.write('port.yaml', 'router: { service: NodePort, nodePort: 30481 }\n');
      await shop.setSecret('s3', s3.env);
      await shop.must('deploy', '--values', 'port.yaml');
      await shop.untilHealthy('backup');
      await shop.sql('INSERT INTO orders VALUES (1), (2)');
    });
    after(() => resources.disposeAsync());

    it('passes the drill', async () => void (await shop.must('drill', 'restore')));

    it('reports an unreachable store in the exit code, a condition and an Event', async () => {
      s3.behaviour = 'away';
      await shop.sql('INSERT INTO orders VALUES (3)');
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
      await copy.untilHealthy();
      assert.equal(await copy.ids(), '1,2,3');
      await copy.sql('INSERT INTO orders VALUES (100)');
      assertRefused(await copy.run('backup', 'now'), 2, /not backed up/);
      await copy.must('deploy', '--values', 'port.yaml');
      assert.equal(await copy.kubectl('get', 'app/community', '-o=jsonpath={.spec.router.nodePort}'), '');
      assertRefused(await copy.run('backup', 'now', '--take-over'), 2, /not backed up/);
      await shop.must('backup', 'status');
    });
  });

  it('in a volume: a restore brings back a database whose volume is lost', async () => {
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
    await shop.untilHealthy('backup');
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
    await shop.untilHealthy();

    // An App that is deleted keeps its volume, whose data is not replaced unasked.
    await shop.untilHealthy('backup');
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
    await shop.untilHealthy('backup');
  });
});
