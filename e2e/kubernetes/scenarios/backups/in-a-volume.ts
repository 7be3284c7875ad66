/** Backs a database up to a volume, and restores it. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { assertRefused, createShop, must, order, start } from '@holdfast/backup/testing/shop';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { Shop } from './installations.ts';

const FILE = `name: shop
services:
  web: { image: localhost/notes:1, instances: { min: 1 }, stop: 1s }
router: { instances: 1 }
database: { topology: single, memory: 32Mi }
migrations: { path: ./migrations }
ledger: { store: database }
backup: { to: ./backups }
`;
const MIGRATIONS = { 'migrations/V1__orders.sql': 'CREATE TABLE orders (id INT PRIMARY KEY);\n' };

export function inAVolume(): void {
  let holdfast: Holdfast;
  before(async () => {
    holdfast = await sharedHoldfast.get();
  });

  it('a restore brings back a database whose volume is lost', async () => {
    await using namespace = await holdfast.namespace('in-a-volume');
    const env = { KUBECONFIG: holdfast.cluster.kubeconfig };
    await using folder = await AppFolder.create(FILE, { files: MIGRATIONS, env });
    const shop = new Shop(holdfast, folder, namespace.name);
    // The App that is deployed for a restore must not back its empty database up.
    for (let attempt = 0; attempt < 2; attempt += 1)
      assertRefused(await shop.run('restore', '--from', './backups', '--yes'), 2, /there is no backup in/);
    await shop.kubectl('annotate', 'app/shop', 'holdfast.dev/hold-');
    await shop.must('deploy');
    await shop.untilHealthy('backup');
    await shop.sql('INSERT INTO orders VALUES (1)');
    await shop.sql('DELETE FROM orders WHERE id > 0');
    await shop.must('restore', '--before', 'DELETE FROM orders', '--yes');
    assert.match(await shop.kubectl('get', 'events'), /Normal +Restored/);
    await shop.sql('INSERT INTO orders VALUES (2)');
    await shop.must('backup', 'list');
    await shop.kubectl('annotate', 'app/shop', 'holdfast.dev/delete-data=true');
    await shop.kubectl(
      'wait',
      'statefulset/shop-database',
      '--for=jsonpath={.spec.persistentVolumeClaimRetentionPolicy.whenDeleted}=Delete',
    );
    await shop.kubectl('delete', 'app/shop', '--cascade=foreground');
    await shop.kubectl('wait', 'pvc/data-shop-database-0', '--for=delete', '--timeout=120s');
    await shop.must('restore', '--from', './backups', '--yes');
    assert.equal(await shop.ids(), '1,2');
    await shop.untilHealthy();

    // An App that is deleted keeps its volume, whose data is not replaced unasked.
    await shop.untilHealthy('backup');
    await shop.kubectl('delete', 'app/shop', '--cascade=foreground');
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
}
