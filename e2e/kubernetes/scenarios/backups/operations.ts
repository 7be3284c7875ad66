/** Notifications and maintenance on a cluster, with the controller's own permissions and a receiver on this machine. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import type { S3Server } from '@holdfast/backup/testing/s3-server';
import {
  maintenanceEndsRequests,
  maintenanceHoldsEvents,
} from '../../../machine/operations/quiet-maintenance.ts';
import type { AppFolder, Result } from '@holdfast/machine/testing/app-folder';
import { URL_SECRET, WebhookReceiver } from '@holdfast/engine/testing/webhook-receiver';
import { CONTROLLER_NAMESPACE, type Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { onCluster } from '../../support/shop-folder.ts';
import { TestApp } from '../../support/test-app.ts';
import { DEPLOY, PAGE, shopInS3, type Shop } from './installations.ts';

/** A timeout for a busy machine, in ms. */
const WITHIN = 200_000;

const NOTIFY = {
  webhook: { secret: 'alerts', key: 'webhook' },
  heartbeat: { secret: 'alerts', key: 'heartbeat' },
};

export function operations(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: TestApp;
  let folder: AppFolder;
  let s3: S3Server;
  let shop: Shop;
  let receiver: WebhookReceiver;
  const run = (...args: readonly string[]): Promise<Result> => onCluster(folder, app.namespace, args);
  const must = async (...args: readonly string[]): Promise<Result> => {
    const result = await run(...args);
    assert.equal(result.code, 0, result.stdout + result.stderr);
    return result;
  };

  before(async () => {
    holdfast = await sharedHoldfast.get();
    ({ s3, shop } = await shopInS3.get());
    // The import replaces its data.
    resources.defer(() => shopInS3.end());
    receiver = resources.use(await WebhookReceiver.start(holdfast.host));
    app = new TestApp(holdfast, { name: shop.namespace }, 'shop');
    folder = shop.folder;
    await shop.setSecret('alerts', receiver.urls);
    await folder.edit('\nmaintenance:', `\nnotify: ${JSON.stringify(NOTIFY)}\nmaintenance:`);
    await must(...DEPLOY);
    await app.says('BackedUp', 'True');
  });

  it('has the controller send a test message', async () => {
    assert.match(
      (await must('notify', 'test')).stdout,
      /webhook: the call was accepted\n.*heartbeat: the call was accepted/,
    );
    assert.deepEqual(
      receiver.messages.map(({ event }) => event),
      ['test'],
    );
  });

  it('keeps users, workers and jobs out during a release and an import, and tells nobody', async () => {
    const url = await app.url();
    const { link } = JSON.parse((await must('maintenance', 'on', '--json')).stdout) as { link: string };
    for (const response of await Promise.all(Array.from({ length: 10 }, () => fetch(`${url}/ready`))))
      assert.deepEqual([response.status, await response.text()], [503, PAGE]);
    assert.deepEqual(
      (await app.pods('mailer')).filter(({ status }) => status?.phase === 'Running'),
      [],
    );
    assert.equal(await app.kubectl('get', 'cronjobs', '-o', 'jsonpath={..spec.suspend}'), 'true');
    const admitted = await fetch(url + new URL(link).pathname, { redirect: 'manual' });
    const [cookie = ''] = admitted.headers.get('set-cookie')?.split(';') ?? [];
    assert.equal((await fetch(`${url}/ready`, { headers: { cookie } })).status, 204);

    await folder.edit('sleep 600', 'sleep 700');
    assert.match((await must(...DEPLOY)).stderr, /warning: maintenance is on/);
    assert.match((await must('status')).stdout, /maintenance is on[^]*mailer +held/);
    await must('maintenance', 'off');
    assert.equal((await fetch(`${url}/ready`)).status, 204);
    await app.until('the worker runs', WITHIN, () => app.readyPod('mailer').then(Boolean, () => false));
    await app.ready();

    const { metadata } = await app.readyPod('web');
    await folder.write('dump.sql', 'CREATE TABLE item (id INT PRIMARY KEY);\n');
    const imported = await must('database', 'import', 'dump.sql', '--replace', '--maintenance');
    assert.match(imported.stdout, /have been restarted, and maintenance is off again/);
    await app.readyPod('web', (pod) => pod.metadata.uid !== metadata.uid);
    assert.equal((await fetch(`${url}/ready`)).status, 204);
    assert.deepEqual(receiver.story, []);
  });

  it('waits for running requests and events, closes WebSockets, and tells nobody', async () => {
    await maintenanceEndsRequests(run, `${await app.url()}/chat/`, {});
    await must('maintenance', 'off');
    // An outage of the database would be told, so its restart is left to the tests on a machine.
    await maintenanceHoldsEvents(run, () => Promise.resolve());
    await must('database', 'shell', '-e', 'DROP EVENT tick');
    assert.deepEqual(receiver.story, []);
  });

  it('sends two messages for a stopped store, although the leader changes', async () => {
    s3.behaviour = 'away';
    await must('database', 'shell', '-e', 'CREATE TABLE other (id INT PRIMARY KEY)');
    await app.until('the problem is told', WITHIN, async () => receiver.story.length > 0);
    const beats = receiver.heartbeats;
    const logs = await must('logs', 'controller');
    await holdfast.cluster.kubectl(['delete', 'pods', '--all', '--namespace', CONTROLLER_NAMESPACE]);
    assert.match((await run('notify', 'test')).stdout, /heartbeat: not called/);
    assert.equal(receiver.heartbeats, beats);
    s3.behaviour = 'correct';
    await app.until('its end is told', WITHIN, async () => receiver.story.includes('end backup'));
    await app.until('the heartbeat is back', WITHIN, async () => receiver.heartbeats > beats);
    assert.deepEqual(receiver.story, ['begin backup', 'end backup']);
    const stored = await app.kubectl('get', 'apps,configmaps,events', '-o', 'json');
    assert.ok(!(logs.stdout + stored).includes(URL_SECRET));
  });
}
