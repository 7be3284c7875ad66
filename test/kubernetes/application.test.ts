/**
 * Follows one application on a cluster from installation to removal, under constant load. It has one test of each kind
 * of event, and the soak files next to it have the long versions. Each test continues from the previous one.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import {
  verifyInclusion,
  type Entry,
  type InclusionProof,
  type Receipt,
} from '../../src/ledger/client/index.ts';
import { RESOURCE_TYPES } from '../../src/kube/kube-object.ts';
import type { ConfigMap, Pod } from '../../src/platform/kubernetes/observe/kinds.ts';
import { exampleSpec } from '../charts/ci-values.ts';
import type { SessionLoad } from '../example/session-load.ts';
import { onCluster, shopFolder } from './support/shop-folder.ts';
import type { AppFolder } from '../support/app-folder.ts';
import { buildImages } from './support/cluster.ts';
import { Community, isReady } from './support/community.ts';
import { killController, someLeader } from './support/controllers.ts';
import { DATABASE_POD, query } from './support/database-access.ts';
import { migrationsWithMembers } from './support/example.ts';
import { APP_CHART_IMAGE, startHoldfast, type Holdfast } from './support/holdfast.ts';
import { assertUnharmedIn, crew, everybodyAnswers, startLoad, summary } from './support/members.ts';
import { loadUnderTags } from './support/more-tags.ts';
import { PodHistory } from './support/pod-history.ts';
import { Writer } from './support/writer.ts';

/** Each of them asks login and community once in `THINK` ms. */
const MEMBERS = crew(0, 40);
const THINK = 4_000;
/** The timeout of one Helm command on a busy machine. */
const TIMEOUT = '--timeout=360s';
/** How long recovery from a fault may take, in ms. */
const MENDED_WITHIN = 240_000;

interface Values {
  readonly services: Record<'login' | 'community', { image: string; health: object; instances: object }>;
  migrations: object;
}

describe('an application on a cluster', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: Community;
  let folder: AppFolder;
  let load: SessionLoad;

  before(async () => {
    holdfast = resources.use(await startHoldfast());
    const { login, community } = await buildImages();
    for (const archive of [login, community]) await loadUnderTags(holdfast.cluster, archive, ['2']);
    app = resources.use(await Community.in(holdfast, 'application', await migrationsWithMembers()));
    folder = resources.use(await shopFolder(holdfast.cluster));
  });
  after(() => resources.disposeAsync());

  const values = {
    ...(exampleSpec() as unknown as Values),
    global: { holdfast: { image: APP_CHART_IMAGE } },
  };
  values.migrations = { path: './migrations', configMap: 'migrations-v1' };
  // The tests count instances, so the autoscaler must not react to the CPU use on a slow machine.
  values.services.community.instances = { min: 2, max: 10, memory: '100%' };
  const helm = (verb: string, ...args: string[]): Promise<{ code: number; output: string }> =>
    holdfast.helm(
      'helm4',
      [verb, 'shop', ...args, `--namespace=${app.namespace}`, TIMEOUT],
      ['install', 'upgrade'].includes(verb) ? values : undefined,
    );
  const must = async (verb: string, ...args: string[]): Promise<string> => {
    const { code, output } = await helm(verb, ...args);
    assert.equal(code, 0, `${verb}: ${output}`);
    return output;
  };
  const verb = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await onCluster(folder, app.namespace, args);
    assert.equal(code, 0, `${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  };
  const remove = ({ metadata }: Pod): Promise<void> =>
    app.client.remove(RESOURCE_TYPES.Pod, { namespace: app.namespace, name: metadata.name });
  /** Checks that everything has settled, and that no user has noticed anything. */
  const nobodyNoticed = async (): Promise<void> => {
    await app.quiet(MENDED_WITHIN);
    await everybodyAnswers(load);
    await assertUnharmedIn(app, load);
  };

  it('is installed by Helm, and the test of its chart logs a member in', async () => {
    await must('install', 'charts/app', '--wait');
    assert.match(await must('test', '--logs'), /POST \/login\/session/);
    await app.quiet();
    load = await startLoad(await app.url(), MEMBERS, THINK);
    resources.defer(() => load.end());
    await nobodyNoticed();
  });

  it('is released under load: it migrates, and only then starts new instances and stops old ones', async () => {
    using history = await PodHistory.watch(app);
    await app.migrateBy('v2', {
      ...(await migrationsWithMembers()),
      'V8__place.sql': 'ALTER TABLE transfers ADD COLUMN place VARCHAR(50);\n',
    });
    values.migrations = { path: './migrations', configMap: 'migrations-v2' };
    for (const service of ['login', 'community'] as const)
      values.services[service].image = `localhost/community/${service}:2`;
    await must('upgrade', 'charts/app', '--wait');
    await nobodyNoticed();
    // The chart's own Job waits for all of this, and ends last.
    const jobs = [...history.completed].filter(([name]) => name.includes('-migrate-'));
    const migrated = Math.max(...jobs.map(([, at]) => at));
    for (const service of ['login', 'community']) {
      assert.ok(
        history.of(service, 'started').every(({ at }) => at >= migrated),
        `migrated at ${migrated}, ${history.story()}`,
      );
      assert.equal(history.of(service, 'leaving').length, 2, `two old instances left: ${history.story()}`);
    }
    assert.deepEqual(history.fewest, { login: 2, community: 2 });
  });

  it('rolls back to the previous version when a new one does not become ready', async () => {
    using history = await PodHistory.watch(app);
    const { health, image } = values.services.login;
    Object.assign(values.services.login, {
      image: 'localhost/community/login:none',
      health: { ...health, start: '5s' },
    });
    const { code, output } = await helm('upgrade', 'charts/app', '--wait', '--rollback-on-failure');
    Object.assign(values.services.login, { image, health });
    assert.notEqual(code, 0);
    assert.match(output, /login:none/, 'it says why');
    await nobodyNoticed();
    assert.deepEqual(history.fewest, { login: 2, community: 2 });
  });

  it('is scaled by a command, and its sessions are handed off', async () => {
    await verb('scale', 'login=3');
    await nobodyNoticed();
    assert.match(await verb('status'), /login .*3 of 3 ready, stateful/);
    assert.match(await verb('explain', 'alice@example.org'), /community-login-/);
    await verb('scale', 'login=2');
    await nobodyNoticed();
  });

  it('loses no session and fails no request when a node is drained of instances and router', async () => {
    const home = (await app.readyPod('database')).spec.nodeName;
    const node = home === 'node1' ? 'node2' : 'node1';
    const options = ['--ignore-daemonsets', '--delete-emptydir-data', '--timeout=240s'];
    try {
      await holdfast.cluster.kubectl(['drain', node, ...options, '--pod-selector=holdfast.dev/app']);
      await nobodyNoticed();
    } finally {
      await holdfast.cluster.kubectl(['uncordon', node]);
    }
  });

  it('repairs manual deletions and edits, also when the leading controller is killed meanwhile', async () => {
    const ref = (name: string) => ({ namespace: app.namespace, name: `community-${name}` });
    const wanted = (await app.get(RESOURCE_TYPES.PodDisruptionBudget, 'community-login')) as {
      spec?: object;
    };
    await app.client.remove(RESOURCE_TYPES.HorizontalPodAutoscaler, ref('community'));
    await killController(holdfast, await someLeader(holdfast));
    await app.client.mergePatch(RESOURCE_TYPES.PodDisruptionBudget, ref('login'), {
      spec: { maxUnavailable: 2 },
    });
    await app.until('both are as they were', MENDED_WITHIN, async () => {
      const budget = (await app.get(RESOURCE_TYPES.PodDisruptionBudget, 'community-login')) as {
        spec?: object;
      };
      const scaler = await app.get(RESOURCE_TYPES.HorizontalPodAutoscaler, 'community-community');
      return scaler !== undefined && JSON.stringify(budget.spec) === JSON.stringify(wanted.spec);
    });
    await nobodyNoticed();
  });

  it('keeps every acknowledged payment and every session when its database is deleted', async () => {
    const writer = await Writer.start(await app.url(), 'member-290@example.org', 'member-291@example.org');
    try {
      const pod = await app.readyPod('database');
      await remove(pod);
      await app.until('another has its place', MENDED_WITHIN, async () => {
        const now = await app.get<Pod>(RESOURCE_TYPES.Pod, DATABASE_POD);
        return now !== undefined && now.metadata.uid !== pod.metadata.uid && isReady(now);
      });
      const before = writer.acknowledged.length;
      await app.until('payments are made again', MENDED_WITHIN, () =>
        Promise.resolve(writer.acknowledged.length > before + 10),
      );
    } finally {
      await writer.end();
    }
    const rows = await query(
      app,
      "SELECT idempotency_key AS payment FROM transfers WHERE purpose LIKE 'payment-%'",
    );
    const kept = new Set(rows.map(({ payment }) => payment));
    assert.deepEqual(
      writer.acknowledged.filter((key) => !kept.has(key)),
      [],
    );
    await app.quiet();
    await everybodyAnswers(load);
    assert.deepEqual(summary(load.lost), {});
  });

  it('has each of these payments in its ledger, numbered without a gap', async () => {
    await app.until('every payment has its number', MENDED_WITHIN, async () => {
      const [found] = await query(
        app,
        'SELECT (SELECT COUNT(*) FROM transfers) AS transfers, COUNT(*) AS entries, MAX(seq) AS last FROM holdfast_ledger_entry',
      );
      return (
        Number(found?.['transfers']) > 10 &&
        found?.['transfers'] === found?.['entries'] &&
        found?.['last'] === found?.['entries']
      );
    });
  });

  it('has a ledger that the same commands as on a machine write, read and check', async () => {
    const receipt = JSON.parse(await verb('ledger', 'append', 'notes', '--key', 'first')) as Receipt;
    const [entry] = (await verb('ledger', 'tail', 'notes', '--json')).split('\n');
    const { hash, payload } = JSON.parse(entry ?? '') as Entry;
    assert.deepEqual([receipt.seq, hash, payload], [1, receipt.hash, '']);
    const proof = JSON.parse(await verb('ledger', 'prove', 'transfers', '1')) as InclusionProof;
    const publicKey = await verb('ledger', 'key', 'transfers');
    verifyInclusion(proof, publicKey);
    assert.match(await verb('ledger', 'verify', 'transfers'), /whole and unchanged: \d+ entries/);
    const { code, stderr } = await onCluster(folder, app.namespace, ['ledger', 'prove', 'nothing', '1']);
    assert.deepEqual([code, /there is no log nothing yet/.test(stderr)], [2, true], stderr);
  });

  it('says that its ledger has halted when a log is lost, until the log has a new origin', async () => {
    await verb('ledger', 'checkpoint', 'notes');
    for (const table of ['head', 'entry', 'item'])
      await query(app, `DELETE FROM holdfast_ledger_${table} WHERE log = 'notes'`);
    const asked = await onCluster(folder, app.namespace, ['ledger', 'new-origin']);
    assert.deepEqual([asked.code, /receipt 1 is lost/.test(asked.stdout)], [2, true], asked.stderr);
    const isHalted = async (): Promise<boolean> =>
      /the log notes was shortened/.test((await onCluster(folder, app.namespace, ['status'])).stdout);
    await app.until('status names the log', MENDED_WITHIN, isHalted);
    await verb('ledger', 'new-origin', '--yes');
    await app.until('status no longer names it', MENDED_WITHIN, async () => !(await isHalted()));
  });

  it('is removed by Helm, and its data stays', async () => {
    await load.end();
    await must('uninstall', '--wait');
    const volume = { namespace: app.namespace, name: `data-${DATABASE_POD}` };
    assert.notEqual(await holdfast.client.get(RESOURCE_TYPES.PersistentVolumeClaim, volume), undefined);
    await app.until('no pod is left', MENDED_WITHIN, async () => (await app.pods()).length === 0);
    const ledger = { namespace: app.namespace, name: 'community-ledger' };
    const checkpoints = await holdfast.client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, ledger);
    assert.deepEqual(Object.keys(checkpoints?.data ?? {}), ['transfers']);
  });
});
