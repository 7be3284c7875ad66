/** What can happen to an application only on a cloud, where nodes come and go and a disk is attached to one of them. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Pod } from '@holdfast/kubernetes/drills';
import type { TestCluster } from '../support/cluster.ts';
import type { Owner } from '../../machine/life-cycle/owner.ts';

const clusterOf = ({ place }: Owner): TestCluster => place.cluster ?? assert.fail('this needs a cluster');
const numberOf = (node: string): number => Number(node.replace('node', ''));
const partOf = ({ metadata }: Pod): string | undefined => metadata.labels?.['app.kubernetes.io/name'];

async function runningPods(owner: Owner): Promise<Pod[]> {
  const list = await clusterOf(owner).kubectl([
    'get',
    'pods',
    '--namespace=bank',
    '--field-selector=status.phase=Running',
    '-o=json',
  ]);
  return (JSON.parse(list) as { items: Pod[] }).items;
}

async function nodeOf(owner: Owner, part: string): Promise<string> {
  return (
    (await runningPods(owner)).find((pod) => partOf(pod) === part)?.spec.nodeName ??
    assert.fail(`no pod of ${part} runs`)
  );
}

/** Kubernetes never moves the disk by itself, so the status must say how. */
async function loseNodeUnder(part: string, owner: Owner): Promise<void> {
  const cluster = clusterOf(owner);
  const node = await nodeOf(owner, part);
  await cluster.killNode(numberOf(node));
  owner.model.sessionsMayEnd();
  const advice = new RegExp(`kubectl (taint nodes ${node} \\S+NoExecute)`);
  const { code, stdout } = await owner.until('holdfast status', (result) => advice.test(result.stdout));
  assert.equal(code, 1, stdout);
  await cluster.kubectl(advice.exec(stdout)?.[1]?.split(' ') ?? []);
  await owner.until('holdfast status');
  await cluster.removeNode(numberOf(node));
}

/** Sends requests through the load balancer during the work, each on a new connection. */
async function withoutFailedRequests(owner: Owner, work: () => Promise<unknown>): Promise<void> {
  const url = `${await owner.place.url()}/ready`;
  const failures = [] as string[];
  const over = new AbortController();
  const requests = (async () => {
    for (; !over.signal.aborted; await sleep(200))
      await fetch(url, { headers: { 'x-user': 'visitor', connection: 'close' } }).then(
        async (response) => response.ok || failures.push(await response.text()),
        (error: Error) => failures.push(`${new Date().toISOString()} ${String(error.cause)}`),
      );
  })();
  await work()
    .then(() => owner.place.url())
    .finally(() => over.abort());
  await requests;
  assert.deepEqual(failures, []);
}

export const CLOUD_EVENTS = {
  'lost node under the database': (owner) => loseNodeUnder('database', owner),
  'lost node under the volume': (owner) => loseNodeUnder('web', owner),
  'lost node under the archive': (owner) => loseNodeUnder('backup', owner),
  async 'release that waits for a node'(owner) {
    const kubectl = (args: string[]): Promise<string> => clusterOf(owner).kubectl(args);
    const bootTime = (value: string): Promise<string> =>
      kubectl(['annotate', 'namespace/kube-system', `cloud.test/boot-seconds${value}`]);
    await bootTime('=120');
    await kubectl(['cordon', '--selector=kubernetes.io/arch=amd64']);
    owner.model.version = String(Number(owner.model.version) + 1);
    await owner.edit({ version: owner.model.version });
    await owner.up();
    owner.model.sessionsMayEnd();
    await kubectl(['uncordon', '--selector=kubernetes.io/arch=amd64']);
    await bootTime('-');
  },
  /** Like Karpenter, it empties and deletes a node that has no protected pod, here the one with the most pods. */
  async consolidation(owner) {
    await owner.untilRedundant();
    const cluster = clusterOf(owner);
    const [node] = [...Map.groupBy(await runningPods(owner), ({ spec }) => spec.nodeName ?? '')]
      .filter(([, pods]) =>
        pods.every(({ metadata }) => metadata.annotations?.['karpenter.sh/do-not-disrupt'] !== 'true'),
      )
      .toSorted(([, one], [, other]) => other.length - one.length)
      .map(([name]) => name);
    await withoutFailedRequests(owner, async () => {
      await cluster.kubectl([
        'drain',
        node ?? assert.fail('every node is protected'),
        '--delete-emptydir-data',
      ]);
      await cluster.removeNode(numberOf(node ?? ''));
      await owner.untilRedundant();
    });
  },
  'replaced routers': (owner) =>
    withoutFailedRequests(owner, async () => {
      await owner.edit({ routerCpu: '21m' });
      await owner.up();
    }),
  async 'full disk'(owner) {
    const cluster = clusterOf(owner);
    const node = await nodeOf(owner, 'database');
    const volume = await cluster.kubectl([
      'get',
      'pvc/data-bank-database-0',
      '--namespace=bank',
      '-o=jsonpath={.spec.volumeName}',
    ]);
    const fill = `cd /var/lib/kubelet/pods/*/volumes/*/${volume}/mount; for size in 64M 1M 4K; do while fallocate -l $size $(mktemp -p .); do :; done; done`;
    await cluster.enter(numberOf(node), ['sh', '-c', fill]);
    await owner.until('holdfast status', ({ stdout }) => stdout.includes('raise database.storage'));
    await owner.edit({ storage: '2Gi' });
    await owner.up();
    await owner.until(
      'holdfast status',
      ({ code, stdout }) => code === 0 && !stdout.includes('database.storage'),
    );
  },
} satisfies Record<string, (owner: Owner) => Promise<void>>;

export type CloudEventName = keyof typeof CLOUD_EVENTS;
