/** The database's image has two MariaDB series. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';

const DATABASE = `name: shop
services:
  web: { image: localhost/notes:1, instances: { min: 1, max: 1 }, stop: 1s }
router: { instances: 1 }
backup: { to: ./backups }
database: { topology: single, memory: 32Mi, upgradeTo: '10.11' }
`;

export function series(): void {
  it('keeps a database on 10.11, also in a recovery, until its file asks for 11.8', async () => {
    await using shop = await DeployedFolder.create(await sharedHoldfast.get(), 'series', DATABASE);
    const sql = async (text: string): Promise<string | undefined> =>
      (await shop.stdout('database', 'shell', '-e', text)).split('\n')[1];
    const state = (): Promise<string | undefined> =>
      sql("SELECT CONCAT(SUBSTRING_INDEX(VERSION(), '.', 2), ' ', id) FROM orders");
    await shop.must('deploy');
    await sql('CREATE TABLE orders (id INT PRIMARY KEY) SELECT 7 AS id');
    await shop.folder.edit(", upgradeTo: '10.11'", '');
    await shop.must('deploy');
    assert.equal(await state(), '10.11 7');

    await shop.must('backup', 'now');
    await shop.kubectl('delete', 'app/shop', '--cascade=foreground');
    await shop.kubectl('delete', 'pvc/data-shop-database-0');
    await shop.kubectl('delete', 'configmap/shop-database-record', '--ignore-not-found');
    await shop.must('restore', '--from', './backups', '--yes');
    assert.equal(await state(), '10.11 7');

    await shop.folder.edit('memory: 32Mi', "memory: 32Mi, upgradeTo: '11.8'");
    await shop.must('deploy');
    assert.equal(await state(), '11.8 7');
  });
}
