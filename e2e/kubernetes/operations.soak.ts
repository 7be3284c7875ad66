/** Notifications and maintenance on a cluster, with the controller's own permissions and a receiver on this machine. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import { AppFolder, type Result } from '@holdfast/machine/testing/app-folder';
import { URL_SECRET, WebhookReceiver } from '@holdfast/engine/testing/webhook-receiver';
import { CONTROLLER_NAMESPACE, startHoldfast, type Holdfast } from './support/holdfast.ts';
import { onCluster } from './support/shop-folder.ts';
import { NOTES } from './support/small-app.ts';
import { TestApp } from './support/test-app.ts';
import {
  ENDLESS_SERVICE,
  maintenanceEndsRequests,
  maintenanceHoldsEvents,
} from '../machine/operations/quiet-maintenance.ts';

/** A timeout for a busy machine, in ms. */
const WITHIN = 200_000;
const PAGE = '<h1>Zurück um 12 Uhr</h1>\n';

function fileOf(s3: S3Server): string {
  const worker = { image: NOTES.image, command: 'sleep 600', port: 'none', stop: '1s' };
  const spec = {
    name: 'shop',
    services: {
      web: { ...NOTES, instances: { min: 1 } },
      chat: {
        image: NOTES.image,
        command: `node -e "${ENDLESS_SERVICE}"`,
        instances: { min: 1 },
        stop: '1s',
      },
      mailer: {
        ...worker,
        instances: { min: 1, max: 2, cpu: '80%' },
        resources: { cpu: '50m' },
      },
    },
    routes: { '/': 'web', '/chat': 'chat' },
    jobs: { report: { service: 'web', command: 'true', schedule: '@yearly' } },
    router: { instances: 2 },
    smoke: [{ path: '/ready', status: 204 }],
    database: { topology: 'single', memory: '32Mi' },
    backup: { to: `s3://${BUCKET}/shop`, endpoint: s3.endpoint, region: 'us-east-1', secret: 's3' },
    notify: {
      webhook: { secret: 'alerts', key: 'webhook' },
      heartbeat: { secret: 'alerts', key: 'heartbeat' },
    },
    maintenance: { page: { file: 'page.html' } },
  };
  return Object.entries(spec)
    .map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`)
    .join('');
}

describe('notifications and maintenance on a cluster', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: TestApp;
  let folder: AppFolder;
  let s3: S3Server;
  let receiver: WebhookReceiver;
  const run = (...args: readonly string[]): Promise<Result> => onCluster(folder, app.namespace, args);
  const must = async (...args: readonly string[]): Promise<Result> => {
    const result = await run(...args);
    assert.equal(result.code, 0, result.stdout + result.stderr);
    return result;
  };

  before(async () => {
    holdfast = resources.use(await startHoldfast({ nodes: 1 }));
    s3 = resources.use(await S3Server.start(holdfast.host));
    receiver = resources.use(await WebhookReceiver.start(holdfast.host));
    app = resources.use(new TestApp(holdfast, await holdfast.namespace('operations'), 'shop'));
    const env = { KUBECONFIG: holdfast.cluster.kubeconfig };
    folder = resources.use(await AppFolder.create(fileOf(s3), { env, files: { 'page.html': PAGE } }));
    await app.create('v1', 'Secret', 's3', { stringData: s3.env });
    await app.create('v1', 'Secret', 'alerts', { stringData: receiver.urls });
    await must('deploy');
    await app.says('BackedUp', 'True');
  });
  after(() => resources.disposeAsync());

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
    assert.match((await must('deploy')).stderr, /warning: maintenance is on/);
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
});
