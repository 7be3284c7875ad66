/**
 * The example on three nodes with Kubernetes' stock timing, for the test and the benchmark of a lost node. Users retry nothing. They enter
 * through the routers' Service with new and with kept connections, and through Traefik.
 */
import assert from 'node:assert/strict';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { CoordinationLease } from '@holdfast/kube/controllers';
import { CONTROLLER_LEASE, isConditionTrue, type Node, type Pod } from '@holdfast/kubernetes/drills';
import { cachedProgram } from '../../../test/cluster/programs.ts';
import { logIn, SessionLoad, type Finding } from '../../machine/example/session-load.ts';
import { startDaemon } from '@holdfast/testing/daemon';
import { freePort } from '@holdfast/testing/free-port';
import { Community } from './community.ts';
import { DeployedFolder } from './deployed-folder.ts';
import { migrationsWithMembers } from './example.ts';
import { CONTROLLER_NAMESPACE, startHoldfast, type Holdfast } from './holdfast.ts';
import type { Profile } from './journey.ts';
import { crew, everybodyAnswers, logInsWork, PASSWORD } from './members.ts';
import { shopFolder } from './shop-folder.ts';
import { isReady, READY_WITHIN } from './test-app.ts';
import { Writer } from './writer.ts';

export const NODES = ['node1', 'node2', 'node3'];
/** A user gives up after this many ms. */
export const PATIENCE = 3_000;
const USERS = 8;

/** With control nodes, this one has only the two instances of `stock`. */
export const WORKER = 'node4';
/** Its readiness path queries the database, as Spring's does. */
const STOCK = {
  image: 'localhost/community/community:1',
  command: 'exec node --input-type=commonjs -e "$SCRIPT"',
  env: {
    SCRIPT: {
      value: `const pool = require('mysql2/promise').createPool(process.env.DATABASE_URL);
    process.on('SIGTERM', () => process.exit());
    require('node:http').createServer((request, response) =>
      pool.query('SELECT 1').then(() => response.end(), () => response.writeHead(503).end())).listen(process.env.PORT);`,
    },
  },
  health: { ready: '/ready' },
  instances: { min: 2, max: 2 },
  nodeSelector: { 'kubernetes.io/hostname': WORKER },
  tolerations: [{ key: 'worker', operator: 'Exists' }],
};

export interface NodeLossOptions {
  /** The cluster's other settings. */
  readonly env?: Readonly<Record<string, string>>;
  /** The three nodes run the control plane, and there is a fourth. */
  readonly hasControlNodes?: boolean;
  readonly topology?: string | undefined;
}

export function nodeLossProfile({ env, hasControlNodes = false }: NodeLossOptions = {}): Profile {
  return {
    nodes: NODES.length + Number(hasControlNodes),
    env: {
      ...env,
      HOLDFAST_CLUSTER_TIMING: 'stock',
      HOLDFAST_CLUSTER_CONTROL_NODES: hasControlNodes ? '1' : '0',
    },
  };
}

export const NODE_FAULTS = {
  off: ['killNode', 'reviveNode'],
  partitioned: ['partitionNode', 'healNode'],
  frozen: ['freezeNode', 'thawNode'],
} as const;

export type NodeFault = keyof typeof NODE_FAULTS;

export interface UsersOptions {
  /** What will happen to the avoided node. */
  readonly fault?: NodeFault;
  readonly patience?: number;
}

export class Users implements AsyncDisposable {
  readonly loads: Readonly<Record<string, SessionLoad>>;
  readonly writer: Writer;

  constructor(loads: Users['loads'], writer: Writer) {
    this.loads = loads;
    this.writer = writer;
  }

  get failed(): Finding[] {
    return Object.values(this.loads).flatMap(({ failed }) => failed);
  }

  get lost(): Finding[] {
    return Object.values(this.loads).flatMap(({ lost }) => lost);
  }

  /** Waits until everybody has been answered three times more, and payments are made. */
  async untilServed(): Promise<void> {
    for (let count = 0; count < 3; count += 1)
      await Promise.all(Object.values(this.loads).map(everybodyAnswers));
    await this.writer.untilPaid();
  }

  /** Returns, for each way in, how many seconds after `began` the last request that failed was sent. */
  failingFor(began: number): Record<string, number> {
    const seconds = (times: readonly number[]): number => (Math.max(began, ...times) - began) / 1_000;
    const ofLoads = Object.entries(this.loads).map(
      ([name, { failed }]) => [name, seconds(failed.map(({ sentAt }) => sentAt))] as const,
    );
    return { ...Object.fromEntries(ofLoads), payments: seconds([this.writer.lastRefusedAt]) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...Object.values(this.loads), this.writer].map((one) => one.end()));
  }
}

export class NodeLoss implements AsyncDisposable {
  readonly holdfast: Holdfast;
  readonly app: Community;
  readonly cli: DeployedFolder;
  readonly #traefik: string;
  readonly #resources: AsyncDisposableStack;
  #payers = 0;

  private constructor(
    { holdfast, cli, app }: Pick<NodeLoss, 'holdfast' | 'cli' | 'app'>,
    traefik: string,
    resources: AsyncDisposableStack,
  ) {
    this.holdfast = holdfast;
    this.app = app;
    this.cli = cli;
    this.#traefik = traefik;
    this.#resources = resources;
  }

  /** @param given Holdfast on a cluster of `nodeLossProfile`. Without it, a cluster is started, and ends with this. */
  static async start(options: NodeLossOptions = {}, given?: Holdfast): Promise<NodeLoss> {
    const { hasControlNodes = false, topology = 'replication' } = options;
    await using resources = new AsyncDisposableStack();
    const holdfast = given ?? resources.use(await startHoldfast(nodeLossProfile(options)));
    if (hasControlNodes) await reserveWorker(holdfast);
    resources.defer(() => holdfast.cluster.routeServices(1));
    const port = await freePort();
    const flags = [
      `--entrypoints.web.address=127.0.0.1:${port}`,
      '--providers.kubernetesingress',
      '--global.checknewversion=false',
    ];
    resources.use(
      startDaemon(await cachedProgram('traefik'), flags, { KUBECONFIG: holdfast.cluster.kubeconfig }),
    );
    const files = {
      ...(await migrationsWithMembers()),
      'V8__rich.sql': 'UPDATE members SET balance_cents = 1000000;',
    };
    const app = resources.use(await Community.in(holdfast, 'lost-node', files));
    const cli = new DeployedFolder(
      holdfast,
      resources.use(await shopFolder(holdfast.cluster)),
      app.namespace,
    );
    await app.apply(({ services, database, router }) => {
      services.community.instances = { min: 2, max: 2 };
      Object.assign(database, { topology, memory: '32Mi' });
      if (hasControlNodes) Object.assign(services, { stock: STOCK });
      router['ingress'] = { host: 'localhost' };
    });
    await app.quiet(2 * READY_WITHIN);
    return new NodeLoss({ holdfast, cli, app }, `http://localhost:${port}`, resources.move());
  }

  /** @param avoided the node that will be lost. This machine reaches Services through another one. */
  async users(avoided = '', { fault, patience = PATIENCE }: UsersOptions = {}): Promise<Users> {
    await this.holdfast.cluster.routeServices(NODES.findIndex((node) => node !== avoided) + 1);
    const service = await this.app.url();
    // A frozen or partitioned node keeps its connections, so a request that its user has given up on is delivered when the
    // node returns, and counts then. A node that is switched off forgets them, so there the next count must be exact.
    const mayArriveLate = fault === 'frozen' || fault === 'partitioned';
    const ways = { new: service, kept: service, traefik: this.#traefik };
    const loads = Object.entries(ways).map(async ([name, url], index) => {
      await logInsWork(url);
      const sessions = await logIn(url, crew(index, USERS), PASSWORD);
      return [
        name,
        new SessionLoad({
          url,
          sessions,
          think: 1_000,
          isUnpooled: name === 'new',
          timeout: patience,
          mayArriveLate,
        }),
      ] as const;
    });
    const [from = '', to = ''] = crew(3).slice(2 * this.#payers++);
    return new Users(
      Object.fromEntries(await Promise.all(loads)),
      await Writer.start(service, from, to, patience),
    );
  }

  /** Disposing brings the node back. */
  async lose(node: string, fault: NodeFault): Promise<AsyncDisposable> {
    const [inject, repair] = NODE_FAULTS[fault];
    const { cluster } = this.holdfast;
    const number = Number(node.at(-1));
    await cluster[inject](number);
    return { [Symbol.asyncDispose]: () => cluster[repair](number) };
  }

  /** Returns what runs on each node, with `leader` and `primary`. */
  async roles(): Promise<Map<string, string[]>> {
    const { client } = this.holdfast;
    const namespace = CONTROLLER_NAMESPACE;
    const lease = await client.get<CoordinationLease>(RESOURCE_TYPES.Lease, {
      namespace,
      name: CONTROLLER_LEASE,
    });
    const leader = await client.get<Pod>(RESOURCE_TYPES.Pod, {
      namespace,
      name: lease?.spec?.holderIdentity ?? '',
    });
    const primary = (await this.app.state()).database?.members?.find(({ role }) => role === 'primary')?.id;
    const pods = (await this.app.pods()).filter(isReady);
    const on = (node: string): string[] => [
      ...(leader?.spec.nodeName === node ? ['leader'] : []),
      ...pods
        .filter(({ spec }) => spec.nodeName === node)
        .map(({ metadata: { name, labels } }) =>
          name === primary ? 'primary' : (labels?.['app.kubernetes.io/name'] ?? ''),
        ),
    ];
    return new Map(NODES.map((node) => [node, on(node)]));
  }

  /** Returns the names of the App's pods, without those that an earlier test has left terminating. */
  async stayingPods(): Promise<string[]> {
    const pods = await this.app.pods();
    return pods.flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : [metadata.name]));
  }

  untilStatus(what: string, isSo: (text: string) => boolean): Promise<void> {
    return this.app.until(what, READY_WITHIN, async () => isSo((await this.cli.run('status')).stdout));
  }

  async nodeOf(role: string): Promise<string> {
    const [node] =
      [...(await this.roles())].find(([, roles]) => roles.includes(role)) ??
      assert.fail(`no node has ${role}`);
    return node;
  }

  async isNoticedByKubernetes(name: string): Promise<boolean> {
    return !isConditionTrue(
      (await this.holdfast.client.get<Node>(RESOURCE_TYPES.Node, { name })) ?? {},
      'Ready',
    );
  }

  async untilWithdrawn(node: string): Promise<void> {
    await this.app.until('its pods are withdrawn', READY_WITHIN, async () =>
      (await this.app.pods()).every((pod) => pod.spec.nodeName !== node || !isReady(pod)),
    );
  }

  async untilReplaced(node = ''): Promise<void> {
    for (const part of ['router', 'ledger', 'login', 'community'])
      await this.app.until(`${part} has two pods again`, READY_WITHIN, async () => {
        const pods = (await this.app.pods(part)).filter(isReady);
        return pods.filter(({ spec }) => spec.nodeName !== node).length >= 2;
      });
  }

  /** Waits until the loss of any node would be the only fault. */
  async untilWhole(): Promise<void> {
    const controllers = ['rollout', 'status', 'deployment/holdfast', `--namespace=${CONTROLLER_NAMESPACE}`];
    await this.holdfast.cluster.kubectl(controllers);
    await this.untilReplaced();
    await this.app.quiet();
    if ((await this.app.state()).database?.topology === 'single') return;
    await this.app.says('FullyReplicated', 'True');
    await this.cli.untilHealthy('database');
  }

  /** Returns the acknowledged payments that the database lacks. */
  async lostPayments({ writer }: Users): Promise<string[]> {
    await writer.end();
    const sql = `SELECT idempotency_key FROM transfers WHERE idempotency_key LIKE '${writer.prefix}%'`;
    const stored = new Set((await this.cli.stdout('database', 'shell', '-e', sql)).match(/payment-[\w-]+/g));
    return writer.acknowledged.filter((key) => !stored.has(key));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }
}

async function reserveWorker({ cluster }: Holdfast): Promise<void> {
  await cluster.kubectl(['taint', 'node', WORKER, 'worker=true:NoSchedule', '--overwrite']);
  const controllers = [`--namespace=${CONTROLLER_NAMESPACE}`, `--field-selector=spec.nodeName=${WORKER}`];
  await cluster.kubectl(['delete', 'pods', ...controllers]);
}
