/**
 * Switches nodes off under the example, with Kubernetes' stock timing. Users enter through the routers' Service, with new and with kept
 * connections, and retry nothing. It needs a test cluster of its own.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import type { CoordinationLease } from '../../src/kube/election/lease.ts';
import { RESOURCE_TYPES } from '../../src/kube/kube-object.ts';
import { CONTROLLER_LEASE } from '../../src/platform/kubernetes/objects/names.ts';
import type { Pod } from '../../src/platform/kubernetes/observe/kinds.ts';
import { logIn, SessionLoad } from '../example/session-load.ts';
import { inSoak } from '../support/soak.ts';
import { Community } from './support/community.ts';
import { DeployedFolder } from './support/deployed-folder.ts';
import { migrationsWithMembers } from './support/example.ts';
import { CONTROLLER_NAMESPACE, startHoldfast, type Holdfast } from './support/holdfast.ts';
import { crew, everybodyAnswers, logInsWork, PASSWORD } from './support/members.ts';
import { shopFolder } from './support/shop-folder.ts';
import { isReady, READY_WITHIN } from './support/test-app.ts';

const NODES = ['node1', 'node2', 'node3'];
const ROUNDS = Number(process.env['LOST_NODES'] ?? inSoak(3, 1));
/** A user gives up after this many ms. */
const PATIENCE = 3_000;

describe('a lost node', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: Community;
  let cli: DeployedFolder;

  before(async () => {
    holdfast = resources.use(
      await startHoldfast({ nodes: NODES.length, env: { HOLDFAST_CLUSTER_TIMING: 'stock' } }),
    );
    app = resources.use(await Community.in(holdfast, 'lost-node', await migrationsWithMembers()));
    cli = new DeployedFolder(holdfast, resources.use(await shopFolder(holdfast.cluster)), app.namespace);
    await app.apply(({ services, database }) => {
      services.community.instances = { min: 2, max: 2 };
      Object.assign(database, { topology: 'replication', memory: '32Mi' });
    });
    await app.quiet(2 * READY_WITHIN);
  });
  after(() => resources.disposeAsync());

  async function nodeOfLeader(): Promise<string> {
    const namespace = CONTROLLER_NAMESPACE;
    const lease = await holdfast.client.get<CoordinationLease>(RESOURCE_TYPES.Lease, {
      namespace,
      name: CONTROLLER_LEASE,
    });
    const name = lease?.spec?.holderIdentity ?? '';
    return (await holdfast.client.get<Pod>(RESOURCE_TYPES.Pod, { namespace, name }))?.spec.nodeName ?? '';
  }

  async function nodeOfPrimary(): Promise<string> {
    const primary = (await app.state()).database?.members?.find(({ role }) => role === 'primary');
    return (
      (await app.readyPod('database', ({ metadata }) => metadata.name === primary?.id)).spec.nodeName ?? ''
    );
  }

  const nodeOf = async (part: string): Promise<string> => (await app.readyPod(part)).spec.nodeName ?? '';
  const victims = [
    nodeOfLeader,
    nodeOfPrimary,
    () => nodeOf('router'),
    () => nodeOf('login'),
    () => nodeOf('ledger'),
  ];

  async function startLoads(): Promise<SessionLoad[]> {
    const url = await app.url();
    await logInsWork(url);
    const start = async (isUnpooled: boolean, index: number): Promise<SessionLoad> => {
      const sessions = await logIn(url, crew(index, 10), PASSWORD);
      return new SessionLoad({ url, sessions, think: 1_000, isUnpooled, timeout: PATIENCE });
    };
    return Promise.all([true, false].map(start));
  }

  async function untilWhole(dead?: string): Promise<void> {
    for (const part of ['router', 'ledger', 'login', 'community'])
      await app.until(`${part} has two pods again`, READY_WITHIN, async () => {
        const pods = (await app.pods(part)).filter(isReady);
        return pods.filter(({ spec }) => spec.nodeName !== dead).length >= 2;
      });
  }

  async function lose(t: TestContext, node: string): Promise<void> {
    const had = [
      ...(await app.pods())
        .filter(({ spec }) => spec.nodeName === node)
        .map(({ metadata }) => metadata.labels?.['app.kubernetes.io/name']),
      ...((await nodeOfLeader()) === node ? ['leader'] : []),
      ...((await nodeOfPrimary()) === node ? ['primary'] : []),
    ];
    await using stack = new AsyncDisposableStack();
    const loads = (await startLoads()).map((load) => stack.use(load));
    const number = NODES.indexOf(node) + 1;
    const began = Date.now();
    await holdfast.cluster.killNode(number);
    stack.defer(() => holdfast.cluster.reviveNode(number));
    await app.until('its pods are withdrawn', READY_WITHIN, async () =>
      (await app.pods()).every((pod) => pod.spec.nodeName !== node || !isReady(pod)),
    );
    const withdrawn = Date.now();
    const database = (await app.pods('database')).find(({ spec }) => spec.nodeName === node);
    const reason = database?.status?.conditions?.find(({ type }) => type === 'Ready')?.reason;
    assert.equal(reason, 'NodeSilent', 'Holdfast has withdrawn them, and not Kubernetes');
    await untilWhole(node);
    const whole = Date.now();
    const { stdout } = await cli.run('status');
    assert.match(stdout.split('\n')[1] ?? '', new RegExp(`node ${node}: it does not answer`), stdout);
    for (const load of [...loads, ...loads, ...loads]) await everybodyAnswers(load);
    const seconds = (at: number): string => `${((at - began) / 1_000).toFixed(1)} s`;
    const failures = loads.map(({ failed }) => {
      const last = failed.toSorted((a, b) => (a.sentAt ?? 0) - (b.sentAt ?? 0)).at(-1);
      return `${failed.length} failed, the last sent after ${seconds(last?.sentAt ?? began)} (${last?.text.slice(0, 70)})`;
    });
    t.diagnostic(
      `${had.join(', ')}: withdrawn after ${seconds(withdrawn)}, replaced after ${seconds(whole)}`,
    );
    t.diagnostic(`new connections: ${failures[0]}; kept ones: ${failures[1]}`);
    assert.deepEqual(
      loads.flatMap(({ lost }) => lost),
      [],
    );
  }

  for (let round = 0; round < ROUNDS; round += 1)
    it(`leaves the Services before Kubernetes notices, loses no session, and returns (${round + 1})`, async (t) => {
      await untilWhole();
      await cli.untilHealthy('database');
      await app.quiet();
      await lose(t, await (victims[round % victims.length] ?? nodeOfLeader)());
      await app.says('FullyReplicated', 'True');
    });
});
