/** Kills `capacity` and `drill` on a cluster, which must undo their faults and remove what they have added. */
import assert from 'node:assert/strict';
import { delimiter, join } from 'node:path';
import { it } from 'node:test';
import { valueAt } from '@holdfast/base';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { until } from '@holdfast/testing/until';
import { query } from '../../support/database-access.ts';
import { drilledApp, USERS, VERB_TIMEOUT } from '../../support/drilled-app.ts';
import { shopFolder } from '../../support/shop-folder.ts';
import { borrowExample } from './installations.ts';

/** An abandoned load pod exits after 25 s, and its Job is deleted 30 s later. The value is in ms. */
const GONE_WITHIN = 150_000;

export function killedDrills(resources: AsyncDisposableStack): void {
  const { shop, onCluster, added, jobs, releasedImage } = drilledApp(resources, () =>
    borrowExample(resources),
  );

  it('a killed command leaves no virtual users and no Job', async () => {
    // The stages of so long a run take minutes, so the command does not clean up by itself before it is killed.
    const command = shop.folder.start(onCluster(['capacity', '--for', '3h']), VERB_TIMEOUT);
    const payments =
      "SELECT 1 FROM transfers JOIN members ON members.id = from_member WHERE email LIKE 'load-%' LIMIT 1";
    await until('there is load', VERB_TIMEOUT, async () => (await query(shop.app, payments)).length > 0);
    assert.deepEqual([await added(), await jobs()], [USERS, 1]);
    command.signal('SIGKILL');
    await command.result;
    await until('nothing is left', GONE_WITHIN, async () => (await added()) + (await jobs()) === 0);
  });

  const closedNodes = async (): Promise<number> => {
    const { items } = await shop.holdfast.client.list(RESOURCE_TYPES.Node);
    return items.filter((node) => valueAt(node, 'spec', 'unschedulable') === true).length;
  };

  it('a killed drain-node leaves no node cordoned, also when the current context has changed', async () => {
    // Of several files the first that names a current context counts.
    const kubeconfig = [join(shop.folder.path, 'current-context'), shop.holdfast.cluster.kubeconfig].join(
      delimiter,
    );
    await using own = await shopFolder({ ...shop.holdfast.cluster, kubeconfig });
    const args = [
      'drill',
      'drain-node',
      '--calm',
      '1s',
      '--scenario',
      join(shop.folder.path, 'capacity.yaml'),
    ];
    const command = own.start(onCluster(args), VERB_TIMEOUT);
    await until('a node is closed', VERB_TIMEOUT, async () => (await closedNodes()) === 1);
    await shop.folder.write('current-context', 'current-context: another\n');
    command.signal('SIGKILL');
    await command.result;
    await until('it takes pods again', GONE_WITHIN, async () => (await closedNodes()) === 0);
    await shop.app.ready();
    await until('nothing is left', GONE_WITHIN, async () => (await added()) + (await jobs()) === 0);
  });

  /** Undefined while the database is away. */
  const drillSchemas = (): Promise<number | undefined> =>
    query(shop.app, "SHOW DATABASES LIKE 'holdfast_drill'").then(
      ({ length }) => length,
      () => undefined,
    );

  it('a kill-database that is killed leaves no Job, and no schema', async () => {
    const command = shop.folder.start(onCluster(['drill', 'kill-database', '--calm', '2s']), VERB_TIMEOUT);
    await until('it writes', VERB_TIMEOUT, async () => (await drillSchemas()) === 1);
    await until('the server is killed', VERB_TIMEOUT, () =>
      Promise.resolve(command.output().includes('kills the only database server')),
    );
    command.signal('SIGKILL');
    await command.result;
    await until('the Job is gone', GONE_WITHIN, async () => (await jobs()) === 0);
    await shop.app.ready();
    assert.deepEqual([await drillSchemas(), await added()], [0, 0]);
  });

  const scaleDown = async (): Promise<unknown> => {
    const scaler = await shop.app.get(RESOURCE_TYPES.HorizontalPodAutoscaler, 'community-community');
    return valueAt(scaler, 'spec', 'behavior', 'scaleDown', 'selectPolicy');
  };

  it('a bad release holds the autoscaler, and is removed from the App when its drill is killed', async () => {
    await shop.app.apply(({ services }) => (services.community.instances = { min: 2, max: 3, cpu: '70%' }));
    await shop.app.ready();
    const before = await releasedImage();
    const command = shop.folder.start(onCluster(['drill', 'bad-release', '--calm', '1s']), VERB_TIMEOUT);
    await until('it is released', VERB_TIMEOUT, async () => (await releasedImage()) !== before);
    await until('the autoscaler holds', GONE_WITHIN, async () => (await scaleDown()) === 'Disabled');
    command.signal('SIGKILL');
    await command.result;
    await until('the image is back', GONE_WITHIN, async () => (await releasedImage()) === before);
    await until('the autoscaler is free', GONE_WITHIN, async () => (await scaleDown()) === undefined);
    await shop.app.apply(({ services }) => (services.community.instances = { min: 2, max: 3 }));
    await shop.app.ready();
    await until('nothing is left', GONE_WITHIN, async () => (await added()) + (await jobs()) === 0);
  });
}
