/** Switches off one of three nodes, again and again. In the first round a plain Deployment and Service stand beside the example. */
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { get } from 'node:http';
import { join } from 'node:path';
import { sleep } from '@holdfast/base';
import { NodeLoss, NODES, PATIENCE } from '../e2e/kubernetes/support/node-loss.ts';
import { NOTES } from '../e2e/kubernetes/support/small-app.ts';
import { READY_WITHIN } from '../e2e/kubernetes/support/test-app.ts';
import type { Bench } from './bench.ts';
import { format, spread, type Measurement } from './measurement.ts';
import { OWN_CLUSTER } from './own-cluster.ts';

/** The variable allows a quick trial run. */
const ROUNDS = Number(process.env['LOST_NODES'] ?? 10);
const TOPOLOGY = process.env['LOST_TOPOLOGY'];
const GOAL_SECONDS = 8;
const GOAL_SECONDS_WITH_LEADER = 20;
/** Each round takes a random node with the next of these. A node that has just returned has hardly any pods, and would prove little. */
const ROLES = ['leader', 'primary', 'router', 'ledger', 'login'];

export const lostNode: Bench = {
  title: "for how long requests fail after a node is switched off, with Kubernetes' stock timing",
  async run(progress) {
    const rounds = await measure(false, progress);
    return [failingFor('lost-node.failing', rounds, rounds, GOAL_SECONDS), lost('lost-node.lost', rounds)];
  },
};

export const lostControlNode: Bench = {
  title: 'the same where the three nodes also run the control plane',
  async run(progress) {
    const rounds = await measure(true, progress);
    const { follower = [], leader = [] } = Object.groupBy(rounds, ({ hadLeader }) =>
      hadLeader ? 'leader' : 'follower',
    );
    return [
      ...(follower.length === 0
        ? []
        : [failingFor('lost-control-node.failing', follower, rounds, GOAL_SECONDS)]),
      ...(leader.length === 0
        ? []
        : [failingFor('lost-control-node.failing-with-leader', leader, rounds, GOAL_SECONDS_WITH_LEADER)]),
      lost('lost-control-node.lost', rounds),
    ];
  },
};

async function measure(hasControlNodes: boolean, progress: (text: string) => void): Promise<Round[]> {
  execFileSync(join(import.meta.dirname, '../test/cluster/prepare'), { stdio: 'ignore' });
  await using loss = await NodeLoss.start({ env: OWN_CLUSTER, hasControlNodes, topology: TOPOLOGY });
  const rounds: Round[] = [];
  while (rounds.length < ROUNDS) {
    if (TOPOLOGY !== 'single') await untilFailoverIsFast(loss);
    await loss.untilWhole();
    const leaders = hasControlNodes ? await loss.holdfast.cluster.leaders() : [];
    const [node, roles] = nextNode(await loss.roles(), leaders, rounds.length);
    const round = {
      ...(await switchOff(loss, node, rounds.length === 0)),
      hadLeader: leaders.includes(node),
    };
    progress(
      `${node} (${roles.join(', ')}; the control plane's leaders: ${leaders.join(', ')}): ${JSON.stringify(round)}`,
    );
    rounds.push(round);
  }
  return rounds;
}

/** Every second round takes a leader of the control plane, if it is on the nodes. A single server's node is spared, since nothing replaces it. */
function nextNode(
  roles: ReadonlyMap<string, string[]>,
  leaders: readonly string[],
  round: number,
): [string, string[]] {
  const role = ROLES[round % ROLES.length] ?? '';
  const rank = ([node, has]: [string, string[]]): number =>
    -4 * Number(TOPOLOGY === 'single' && has.includes('database')) +
    2 * Number(leaders.includes(node) === (round % 2 === 1)) +
    Number(has.includes(role));
  const candidates = [...roles].filter((one) => rank(one) === Math.max(...[...roles].map(rank)));
  return candidates[randomInt(candidates.length)] ?? ['', []];
}

function failingFor(
  name: string,
  rounds: readonly Round[],
  [first]: readonly Round[],
  goal: number,
): Measurement {
  const worst = rounds.map((round) => Math.max(...Object.values(round.failing)));
  const about = `until the last request that failed was sent, ${spread(worst)}: ${worst.map(format).join(', ')}`;
  return { name, value: Math.max(...worst), unit: 's', peer: first?.plain ?? 0, goal, about };
}

function lost(name: string, rounds: readonly Round[]): Measurement {
  return {
    name,
    value: rounds.reduce((sum, round) => sum + round.lost, 0),
    unit: 'sessions and payments',
    goal: 0,
  };
}

/** Failovers within five minutes double the timeout, which would make the rounds depend on each other. */
function untilFailoverIsFast({ app, cli }: NodeLoss): Promise<void> {
  return app.until('a failover would be fast', 3 * READY_WITHIN, async () => {
    const { stdout } = await cli.run('database', 'status', '--json');
    return Number(/"failoverSeconds":\s*(\d+)/.exec(stdout)?.[1]) <= 5;
  });
}

interface Round {
  /** In seconds, for each way in. */
  readonly failing: Readonly<Record<string, number>>;
  readonly plain: number | undefined;
  readonly lost: number;
  /** The node has led etcd or Kubernetes' controllers. */
  readonly hadLeader: boolean;
  /** The last requests that have failed after the goal's time. */
  readonly late: readonly string[];
}

async function switchOff(loss: NodeLoss, node: string, hasPeer: boolean): Promise<Omit<Round, 'hadLeader'>> {
  await using users = await loss.users(node);
  await using peer = hasPeer ? await plainService(loss) : undefined;
  const began = Date.now();
  await using outage = new AsyncDisposableStack();
  outage.use(await loss.lose(node, 'off'));
  await loss.untilWithdrawn(node);
  await loss.untilReplaced(node);
  if (hasPeer)
    await loss.app.until('Kubernetes notices', READY_WITHIN, () => loss.isNoticedByKubernetes(node));
  await users.untilServed();
  await sleep(PATIENCE);
  const lostPayments = await loss.lostPayments(users);
  const late = users.failed
    .filter(({ sentAt }) => sentAt > began + GOAL_SECONDS * 1_000)
    .slice(-3)
    .map(({ sentAt, text }) => `${sentAt - began} ms: ${text.slice(0, 100)}`);
  return {
    late,
    failing: users.failingFor(began),
    plain: peer && (peer.lastFailure() - began) / 1_000,
    lost: users.lost.length + lostPayments.length,
  };
}

/** Starts a pod on each node, and sends ten requests a second to their Service, each on a new connection. */
async function plainService({ holdfast }: NodeLoss): Promise<AsyncDisposable & { lastFailure(): number }> {
  const kubectl = (...args: string[]): Promise<string> =>
    holdfast.cluster.kubectl([...args, '--namespace=default']);
  const labels = { app: 'plain' };
  const command = [
    'node',
    '-e',
    "require('node:http').createServer((_, response) => response.end()).listen(8080)",
  ];
  const spec = {
    containers: [
      {
        name: 'plain',
        image: NOTES.image,
        command,
        readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1 },
      },
    ],
    topologySpreadConstraints: [
      {
        maxSkew: 1,
        topologyKey: 'kubernetes.io/hostname',
        whenUnsatisfiable: 'DoNotSchedule',
        labelSelector: { matchLabels: labels },
        nodeTaintsPolicy: 'Honor',
      },
    ],
    terminationGracePeriodSeconds: 0,
  };
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'plain', namespace: 'default', labels },
    spec: {
      replicas: NODES.length,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec },
    },
  };
  await holdfast.cluster.kubectl(['apply', '-f', '-'], JSON.stringify(deployment));
  await kubectl('expose', 'deployment/plain', '--port=8080');
  await kubectl('rollout', 'status', 'deployment/plain');
  const host = await kubectl('get', 'service/plain', '--output=jsonpath={.spec.clusterIP}');
  let last = 0;
  const timer = setInterval(() => {
    const sentAt = Date.now();
    const options = { host, port: 8080, agent: false, signal: AbortSignal.timeout(PATIENCE) };
    get(options, (response) => response.resume()).on('error', () => (last = Math.max(last, sentAt)));
  }, 100);
  return {
    lastFailure: () => last,
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      await kubectl('delete', 'deployment/plain', 'service/plain', '--wait=false');
    },
  };
}
