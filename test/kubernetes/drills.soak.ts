/** Tests `capacity` and `drill` with `--context`: their reports, their refusals and their cleanup. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { after, before, beforeEach, describe, it } from 'node:test';
import { valueAt } from '../../src/base/raw-value.ts';
import { RESOURCE_TYPES } from '../../src/kube/kube-object.ts';
import type { AppObject } from '../../src/platform/kubernetes/observe/kinds.ts';
import { until } from '../cluster/until.ts';
import type { Drilled } from '../machine-services/drill-command.ts';
import type { AppFolder, Result } from '../support/app-folder.ts';
import { Community } from './support/community.ts';
import { query } from './support/database-access.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { shopFolder } from './support/shop-folder.ts';

const SCENARIO = new URL('../../examples/community/capacity.yaml', import.meta.url);
/** Members that the scenario adds. */
const USERS = 300;
/** This allows for starting a pod on a busy machine, in ms. */
const VERB_TIMEOUT = 400_000;
/** An abandoned load pod exits after 25 s, and its Job is deleted 30 s later. The value is in ms. */
const GONE_WITHIN = 150_000;

/** What each drill moves, as `kindsOf` tells it. */
const MOVED = {
  'kill-instance': /^has stopped, is new$/,
  restart: /^has stopped, is new$/,
  'kill-migrator': /^migrator was killed$/,
  'kill-ledger': /^$/,
  'kill-database': /^$/,
  'kill-controller': /^$/,
  // Kubernetes chooses the pod that goes.
  scale: /^(has stopped, is new)?$/,
  'drain-node': /^has stopped, is new$/,
  'kill-primary': /^is the primary$/,
  'freeze-primary': /^is the primary$/,
  'fill-disk': /^$/,
  'kill-servers': /^(is the primary)?$/,
  'lose-disk': /^is the primary, re-cloned$/,
} as const;

/** Without names and figures, and without instances that only have another share of the users. */
function kindsOf(moved: readonly string[]): string {
  const kinds = moved
    .filter((text) => !text.includes('keeps running'))
    .map((text) => /has stopped|is new|migrator was killed|is the primary|re-cloned/.exec(text)?.[0] ?? text);
  return [...new Set(kinds)].toSorted().join(', ');
}

describe('capacity and drill on a cluster', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: Community;
  let folder: AppFolder;
  before(async () => {
    holdfast = resources.use(await startHoldfast());
    app = resources.use(await Community.in(holdfast, 'proving'));
    await app.apply(({ services }) => (services.community.instances = { min: 2, max: 3 }));
    folder = resources.adopt(await shopFolder(holdfast.cluster), (one) => one.dispose());
    const scenario = await readFile(SCENARIO, 'utf8');
    await folder.write('capacity.yaml', scenario.replaceAll('5000', String(USERS)));
    await app.ready();
  });
  after(() => resources.disposeAsync());

  const onCluster = (args: readonly string[]): string[] => [
    ...args,
    '--context',
    '.',
    '--namespace',
    app.namespace,
  ];
  const run = (...args: string[]): Promise<Result> => folder.run(onCluster(args), VERB_TIMEOUT);
  const added = async (): Promise<number> =>
    Number((await query(app, "SELECT COUNT(*) AS n FROM members WHERE email LIKE 'load-%'"))[0]?.['n']);
  const jobs = async (): Promise<number> => {
    const labelSelector = 'app.kubernetes.io/name=load';
    const selector = { namespace: app.namespace, labelSelector };
    return (await holdfast.client.list(RESOURCE_TYPES.Job, selector)).items.length;
  };

  it('capacity reports how many users are served, and removes its virtual users', async () => {
    const { code, stdout, stderr } = await run('capacity', '--for', '10s', '--json');
    assert.equal(code, 0, stdout + stderr);
    const { users, low, high } = JSON.parse(stdout) as Record<'users' | 'low' | 'high', number>;
    assert.ok(0 < low && low <= users && users <= high && high <= USERS, stdout.slice(0, 300));
    assert.match(stderr, /users {2}\d+ requests\/s/);
    assert.deepEqual([await added(), await jobs()], [0, 0]);
  });

  it('a killed command leaves no virtual users and no Job', async () => {
    const verb = folder.start(onCluster(['capacity', '--for', '1m']), VERB_TIMEOUT);
    await until('there is load', VERB_TIMEOUT, () => Promise.resolve(verb.output().includes('requests/s')));
    assert.deepEqual([await added(), await jobs()], [USERS, 1]);
    verb.signal('SIGKILL');
    await verb.result;
    await until('nothing is left', GONE_WITHIN, async () => (await added()) + (await jobs()) === 0);
  });

  const losesNothing = (name: keyof typeof MOVED): void =>
    void it(`drill ${name} loses nothing`, async (t) => {
      const { code, stdout, stderr } = await run('drill', name, '--calm', '2s', '--json');
      const { drills } = JSON.parse(stdout) as { readonly drills: Drilled[] };
      const [drilled = assert.fail(stdout + stderr)] = drills;
      const { lost, wrong, lostSessions, notBack, failed, moved, requests } = drilled;
      const said = stdout.slice(0, 2_000) + stderr;
      // Answers that take too long are a failure, too, but on a busy machine they are the machine's.
      const notLate = failed.filter(({ what }) => !what.includes('no response within'));
      assert.deepEqual([lost, wrong, lostSessions, notLate, notBack], [[], [], [], [], undefined], said);
      assert.equal(code, failed.length === 0 ? 0 : 1, said);
      assert.match(kindsOf(moved), MOVED[name], said);
      assert.ok(requests > 100, said);
      assert.equal(await jobs(), 0);
      if (failed.length > 0) t.diagnostic(`${failed.length} answers were too late`);
    });

  const ofOneServer = [
    'kill-instance',
    'restart',
    'kill-migrator',
    'kill-ledger',
    'kill-database',
    'kill-controller',
    'scale',
    'drain-node',
  ] as const;
  ofOneServer.forEach(losesNothing);

  const closedNodes = async (): Promise<number> => {
    const { items } = await holdfast.client.list(RESOURCE_TYPES.Node);
    return items.filter((node) => valueAt(node, 'spec', 'unschedulable') === true).length;
  };

  it('a killed drain-node leaves no node cordoned, also when the current context has changed', async () => {
    // Of several files the first that names a current context counts.
    const kubeconfig = [join(folder.path, 'current-context'), holdfast.cluster.kubeconfig].join(delimiter);
    await using own = await shopFolder({ ...holdfast.cluster, kubeconfig });
    const args = ['drill', 'drain-node', '--calm', '1s', '--scenario', join(folder.path, 'capacity.yaml')];
    const verb = own.start(onCluster(args), VERB_TIMEOUT);
    await until('a node is closed', VERB_TIMEOUT, async () => (await closedNodes()) === 1);
    await folder.write('current-context', 'current-context: another\n');
    verb.signal('SIGKILL');
    await verb.result;
    await until('it takes pods again', GONE_WITHIN, async () => (await closedNodes()) === 0);
    await app.ready();
    await until('nothing is left', GONE_WITHIN, async () => (await added()) + (await jobs()) === 0);
  });

  /** Undefined while the database is away. */
  const drillSchemas = (): Promise<number | undefined> =>
    query(app, "SHOW DATABASES LIKE 'holdfast_drill'").then(
      ({ length }) => length,
      () => undefined,
    );

  it('a kill-database that is killed leaves no Job, and no schema', async () => {
    const verb = folder.start(onCluster(['drill', 'kill-database', '--calm', '2s']), VERB_TIMEOUT);
    await until('it writes', VERB_TIMEOUT, async () => (await drillSchemas()) === 1);
    await until('the server is killed', VERB_TIMEOUT, () =>
      Promise.resolve(verb.output().includes('kills the only database server')),
    );
    verb.signal('SIGKILL');
    await verb.result;
    await until('the Job is gone', GONE_WITHIN, async () => (await jobs()) === 0);
    await app.ready();
    assert.deepEqual([await drillSchemas(), await added()], [0, 0]);
  });

  /** Of services with the same `health.start` the drill takes the first by name. */
  const releasedImage = async (): Promise<unknown> => {
    const object = await app.get<AppObject>(RESOURCE_TYPES.App, 'community');
    return valueAt(object?.spec, 'services', 'community', 'image');
  };

  const scaleDown = async (): Promise<unknown> => {
    const scaler = await app.get(RESOURCE_TYPES.HorizontalPodAutoscaler, 'community-community');
    return valueAt(scaler, 'spec', 'behavior', 'scaleDown', 'selectPolicy');
  };

  it('drill bad-release sees the release rolled back, and leaves the App as it was', async () => {
    const before = await releasedImage();
    const { code, stdout, stderr } = await run('drill', 'bad-release', '--calm', '2s');
    assert.equal(code, 0, stdout + stderr);
    assert.match(stdout, /the release of community was rolled back after \d+ s/);
    assert.doesNotMatch(stdout, /is new/, 'no pod of it is left');
    assert.equal(await releasedImage(), before);
  });

  it('a bad release holds the autoscaler, and is removed from the App when its drill is killed', async () => {
    await app.apply(({ services }) => (services.community.instances = { min: 2, max: 3, cpu: '70%' }));
    await app.ready();
    const before = await releasedImage();
    const verb = folder.start(onCluster(['drill', 'bad-release', '--calm', '1s']), VERB_TIMEOUT);
    await until('it is released', VERB_TIMEOUT, async () => (await releasedImage()) !== before);
    await until('the autoscaler holds', GONE_WITHIN, async () => (await scaleDown()) === 'Disabled');
    verb.signal('SIGKILL');
    await verb.result;
    await until('the image is back', GONE_WITHIN, async () => (await releasedImage()) === before);
    await until('the autoscaler is free', GONE_WITHIN, async () => (await scaleDown()) === undefined);
    await app.apply(({ services }) => (services.community.instances = { min: 2, max: 3 }));
    await app.ready();
    await until('nothing is left', GONE_WITHIN, async () => (await added()) + (await jobs()) === 0);
  });

  describe('with several servers', () => {
    before(async () => {
      await app.apply(({ database }) => (database['topology'] = 'replication'));
      await app.quiet();
    });
    // The drills refuse to start while a busy machine keeps the failover timeout long.
    beforeEach(() =>
      until(
        'a failover would be fast',
        VERB_TIMEOUT,
        async () => (await run('database', 'status')).code === 0,
      ),
    );
    it('a row that is changed on one server is found, and then forgotten', async () => {
      const { code, stdout, stderr } = await run('drill', 'divergence');
      assert.equal(code, 0, stdout + stderr);
      assert.match(stdout, /differs from the primary in the rows of holdfast_drill\.diverging, id /);
      assert.doesNotMatch((await run('database', 'status')).stdout, /differs/);
    });
    (['kill-primary', 'freeze-primary', 'fill-disk', 'kill-servers', 'lose-disk'] as const).forEach(
      losesNothing,
    );
  });

  it('both refuse an App that is not meant for testing', async () => {
    await app.apply((spec) => Object.assign(spec, { testing: false }));
    for (const args of [['capacity'], ['drill', 'kill-instance']]) {
      const { code, stdout, stderr } = await run(...args);
      assert.deepEqual([code, stdout], [2, ''], stderr);
      assert.match(stderr, /community isn't marked as an installation to test.*--yes/);
    }
  });
});
