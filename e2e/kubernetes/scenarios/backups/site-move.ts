/** Moves an application from a machine to a cluster and back, while a client keeps using the machine's URL. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { must, untilBackup } from '@holdfast/backup/testing/shop';
import { machineAndCluster } from '../../../machine/site/machine-and-cluster.ts';
import { contentAt, Orders, untilSite } from '../../../machine/site/sites.ts';
import { sharedHoldfast } from '../../support/journey.ts';

export function siteMove(): void {
  it('no acknowledged row, file or ledger entry is lost on the way to a cluster and back', async (t) => {
    await using resources = new AsyncDisposableStack();
    const { machine, cluster, url, follow } = await machineAndCluster(await sharedHoldfast.get(), resources);
    await using orders = new Orders(url);
    const { origin, secrets } = await orders.check();
    const check = async (): Promise<void> => {
      const found = await orders.check();
      t.diagnostic(`writes paused for ${found.pause} ms`);
      assert.deepEqual([found.origin, found.secrets], [origin, secrets]);
    };
    const assertIdle = async (): Promise<void> => {
      await cluster.kubectl('wait', 'app/shop', '--for=condition=SiteFollowing', '--timeout=200s');
      assert.deepEqual(
        await cluster.select(['deployments', 'shop-web', 'shop-ledger'], '.items[*].spec.replicas'),
        ['0', '0'],
      );
      assert.equal((await contentAt(await cluster.url('shop'))).origin, origin);
    };
    await follow();
    await assertIdle();
    t.diagnostic(await cluster.must('site', 'promote'));
    await check();
    await untilSite(machine, 'following');
    await must(machine, 'site', 'promote');
    await check();
    await assertIdle();
    await untilBackup(machine);
    await cluster.must('drill', 'lose-site');

    // The machine never stops, so it learns of the forced promotion from the store.
    await orders[Symbol.asyncDispose]();
    await must(machine, 'backup', 'now');
    const { rows, files } = await contentAt(url);
    await cluster.must('site', 'promote', '--force', '--yes');
    await untilSite(machine, 'diverged');
    const forced = await contentAt(await cluster.url('shop'));
    assert.deepEqual([forced.rows, forced.files, forced.origin === origin], [rows, files, false]);
  });
}
