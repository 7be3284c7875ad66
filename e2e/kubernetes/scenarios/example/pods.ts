/** The example's pods under load, while quotas, limits and failing nodes get in their way. */
import assert from 'node:assert/strict';
import { afterEach, before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { conditionOf, type Node, type Pod } from '@holdfast/kubernetes/drills';
import { until } from '@holdfast/testing/until';
import type { SessionLoad } from '../../../machine/example/session-load.ts';
import type { Community } from '../../support/community.ts';
import { DATABASE_POD, query } from '../../support/database-access.ts';
import { assertDrained, twoOfEach } from '../../support/example.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import {
  crew,
  durationOf,
  everybodyAnswers,
  homesOf,
  startLoad,
  summary,
  assertUnharmedIn,
  logInsWork,
} from '../../support/members.ts';
import { PodHistory } from '../../support/pod-history.ts';
import { routersSay } from '../../support/router-logs.ts';
import { isReady } from '../../support/test-app.ts';
import { VolumeWriters } from '../../support/volume-writers.ts';
import { Writer } from '../../support/writer.ts';
import { borrowExample } from './installations.ts';

const NODES = ['node1', 'node2'];
const SERVICES = ['login', 'community'];
const TAINT = 'node.kubernetes.io/out-of-service=nodeshutdown:NoExecute';

export function pods(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: Community;

  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = await borrowExample(resources);
    await app.apply(twoOfEach);
    await app.quiet();
    await logInsWork(await app.url());
  });
  afterEach((context) => routersSay(context, app));

  const numberOf = (node: string): number => Number(node.replace('node', ''));
  const nodeOf = (pod: Pod): string => pod.spec.nodeName ?? '';
  const otherThan = (node: string): string => NODES.find((name) => name !== node) ?? '';
  const homeOfDatabase = async (): Promise<string> => nodeOf(await app.readyPod('database'));
  const isNodeReady = async (node: string): Promise<boolean> => {
    const object = await app.client.get<Node>(RESOURCE_TYPES.Node, { name: node });
    return object !== undefined && conditionOf(object, 'Ready')?.status === 'True';
  };
  /**
   * Waits until Kubernetes has noticed.
   * @returns when, in ms since the epoch
   */
  const noticed = async (node: string): Promise<number> => {
    await until(`${node} is not Ready`, 90_000, async () => !(await isNodeReady(node)));
    return Date.now();
  };
  const runOn = (part: string, nodes: readonly string[]): Promise<void> =>
    app.until(`${part} runs on ${nodes.join(', ')}`, 120_000, async () => {
      const pods = (await app.pods(part)).filter(isReady);
      return pods.length === 2 && pods.every((pod) => nodes.includes(nodeOf(pod)));
    });
  /** One pod of everything on each node, as after an installation: Kubernetes moves nothing back by itself. */
  const spreadOut = async (): Promise<void> => {
    for (const node of NODES) await until(`${node} is Ready`, 90_000, () => isNodeReady(node));
    await app.restart(...SERVICES);
    for (const part of [...SERVICES, 'router'])
      await app.until(`${part} is spread`, 120_000, async () => {
        const pods = (await app.pods(part)).filter(isReady);
        const [first, second] = pods;
        if (pods.length !== 2 || first === undefined || second === undefined) return false;
        if (nodeOf(first) !== nodeOf(second)) return true;
        if (part === 'router')
          await app.client.remove(RESOURCE_TYPES.Pod, {
            namespace: app.namespace,
            name: second.metadata.name,
          });
        return false;
      });
    await app.ready();
    await app.until('nobody leaves', 120_000, async () =>
      (await app.pods()).every((pod) => pod.metadata.deletionTimestamp === undefined),
    );
  };
  /** Uses the router on one node directly, because a load balancer detects a dead router at its own pace. */
  const routerOn = async (node: string): Promise<string> =>
    `http://${(await app.readyPod('router', (pod) => nodeOf(pod) === node)).status?.podIP}:8080`;
  const nodesOfInstances = async (): Promise<Map<string, string>> =>
    new Map((await app.pods('login')).map((pod) => [pod.metadata.name, nodeOf(pod)]));

  it('are released one by one if a quota leaves room for one more', async (t) => {
    const pods = (await app.pods()).filter(isReady).length + 1;
    await app.kubectl('create', 'quota', 'pods', `--hard=pods=${pods}`);
    t.after(() => app.kubectl('delete', 'quota', 'pods'));
    await using load = await startLoad(await app.url(), crew(2, 30));
    using history = await PodHistory.watch(app);
    await app.apply(({ services }) => (services.community.env['RELEASE'] = { value: '2' }));
    await app.quiet();
    assert.equal(history.of('community', 'ready').length, 2);
    assert.deepEqual(history.fewest, { login: 2, community: 2 });
    await assertUnharmedIn(app, load);
    assert.match((await app.story()).join('\n'), /exceeded quota/);
  });

  it('are rolled back with advice when they exceed their memory limit', async () => {
    await using load = await startLoad(await app.url(), crew(2, 30));
    const limit = (memory: string, start: string): Promise<void> =>
      app.apply(({ services: { community } }) => {
        community.resources.memory = memory;
        community.health.start = start;
      });
    // Within this and half a minute its container has to be made, started and killed, however busy the node is.
    await limit('24Mi', '20s');
    const message = await app.reported('RolledBack', 'NotReadyInTime');
    assert.match(message, /needed more memory than its limit \(raise resources\.memory\)/);
    await limit('192Mi', '30s');
    await app.quiet();
    await assertUnharmedIn(app, load);
  });

  it('fail no request while a node is drained, and keep users until the drain time', async () => {
    const node = otherThan(await homeOfDatabase());
    const load = await startLoad(await app.url(), crew(0));
    using history = await PodHistory.watch(app);
    try {
      const guests = await guestsOf(load, node);
      assert.ok(guests.size > 20, `${guests.size} members are on ${node}`);
      await app.kubectl(
        'drain',
        node,
        '--ignore-daemonsets',
        '--delete-emptydir-data',
        '--timeout=120s',
        '--pod-selector=holdfast.dev/app',
      );
      for (const part of SERVICES) await runOn(part, [otherThan(node)]);
      await everybodyAnswers(load);
      assertDrained(load, history);
      assert.deepEqual(new Set(load.lost.map(({ email }) => email)), guests);
    } finally {
      await app.kubectl('uncordon', node);
      await load.end();
    }
  });

  it('keep serving without a node that is cut off', async (t) => {
    await spreadOut();
    const node = otherThan(await homeOfDatabase());
    const load = await startLoad(await routerOn(otherThan(node)), crew(1));
    const guests = await guestsOf(load, node);
    assert.ok(
      guests.size > 20 && guests.size < load.sessions.length,
      `${guests.size} members are on ${node}`,
    );
    try {
      const begun = Date.now();
      await holdfast.cluster.partitionNode(numberOf(node));
      const seen = await noticed(node);
      for (const part of SERVICES) await runOn(part, [otherThan(node)]);
      const capacity = Date.now() - seen;
      await everybodyAnswers(load);
      const others = load.failed.filter(
        ({ email, text }) => text.startsWith('/balance') || !guests.has(email),
      );
      t.diagnostic(`noticed after ${seen - begun} ms, capacity again ${capacity} ms later`);
      assert.ok(durationOf(others) <= SHORT, `requests failed over ${durationOf(others)} ms`);

      assert.deepEqual(new Set(load.lost.map(({ email }) => email)), guests);
      await holdfast.cluster.healNode(numberOf(node));
      await app.until(
        'what was there is gone',
        120_000,
        async () => (await app.pods('login')).length === 2 && (await app.pods('community')).length === 2,
      );
      await app.ready();
      const before = load.failed.length;
      await everybodyAnswers(load);
      assert.deepEqual(summary(load.failed.slice(before)), {});
    } finally {
      await holdfast.cluster.healNode(numberOf(node));
      await load.end();
    }
  });

  it('never run two servers on one volume, and the data follows the server', async (t) => {
    await spreadOut();
    const node = await homeOfDatabase();
    const living = otherThan(node);
    const url = await routerOn(living);
    const writer = await Writer.start(url, 'member-290@example.org', 'member-291@example.org');
    const first = await app.readyPod('database');
    const servers = await VolumeWriters.watch(first);
    let restoreNode = (): Promise<void> => holdfast.cluster.healNode(numberOf(node));
    try {
      await writer.untilPaid();
      assert.equal(await servers.now(), 1);
      await holdfast.cluster.partitionNode(numberOf(node));
      const mayStillRun = new RegExp(
        `node ${node} does not answer. The database is not moved while it may still run there`,
      );
      await app.until('the status says why it waits', 120_000, async () =>
        mayStillRun.test((await app.state()).database?.problem ?? ''),
      );
      assert.match(
        (await app.state()).database?.problem ?? '',
        new RegExp(`kubectl taint nodes ${node} ${TAINT}`),
      );
      assert.equal((await app.condition('Ready'))?.status, 'False');
      assert.equal(await servers.now(), 1, 'it still runs on the node that was cut off');
      assert.equal((await app.get<Pod>(RESOURCE_TYPES.Pod, DATABASE_POD))?.metadata.uid, first.metadata.uid);

      await holdfast.cluster.killNode(numberOf(node));
      restoreNode = () => holdfast.cluster.reviveNode(numberOf(node));
      assert.equal(await servers.now(), 0);
      const begun = Date.now();
      await app.kubectl('taint', 'nodes', node, TAINT);
      await app.until('the database is elsewhere', 180_000, async () => {
        const pod = await app.get<Pod>(RESOURCE_TYPES.Pod, DATABASE_POD);
        return pod !== undefined && isReady(pod) && nodeOf(pod) === living;
      });
      t.diagnostic(`ready elsewhere ${Date.now() - begun} ms after the taint`);
      await writer.untilPaid();
      await app.kubectl('taint', 'nodes', node, `${TAINT}-`);
      await restoreNode();
      await until(`${node} is Ready`, 90_000, () => isNodeReady(node));
      await app.ready();
      await writer.end();
      assert.equal(await servers.now(), 1);
      assert.equal(servers.most, 1, 'never two at once');
      const rows = await query(
        app,
        "SELECT idempotency_key AS payment FROM transfers WHERE purpose LIKE 'payment-%'",
      );
      const kept = new Set(rows.map(({ payment }) => payment));
      assert.deepEqual(
        writer.acknowledged.filter((key) => !kept.has(key)),
        [],
      );
      assert.equal(kept.size, rows.length);
      t.diagnostic(`payments were away for ${Math.round(writer.longestGap)} ms in all`);
    } finally {
      await writer.end();
      await servers.end();
      await app.kubectl('taint', 'nodes', node, `${TAINT}-`).catch(() => 'it has gone before');
      await restoreNode();
    }
  });

  /** Returns the users who have a session on a node. */
  async function guestsOf(load: SessionLoad, node: string): Promise<Set<string>> {
    const nodes = await nodesOfInstances();
    const homes = [...homesOf(load.sessions)];
    return new Set(homes.flatMap(([email, instance]) => (nodes.get(instance) === node ? [email] : [])));
  }
}

/** When an instance is lost silently, requests that any instance could serve may fail for this many ms at most. */
const SHORT = 10_000;
