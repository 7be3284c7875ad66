/** The fault that each drill injects on a cluster. */
import { OperationError, pollUntil } from '@holdfast/base';
import type { InstanceStatus } from '@holdfast/engine/status';
import { RESOURCE_TYPES, type KubeClient, type KubeObject } from '@holdfast/kube';
import { databaseServers, isConditionTrue, listPods, type Pod } from '@holdfast/kubernetes/drills';
import type { App } from '@holdfast/spec';
import type { ClusterLoad } from '../../load/kubernetes/cluster-load.ts';
import type { DrillName } from '../drills.ts';
import { badCanary } from '../faults/bad-canary.ts';
import { databaseFault, isDatabaseDrill, migratorFault, type ServerProcesses } from '../faults/database.ts';
import {
  DrillNotApplicable,
  instancesOf,
  restart,
  untilWritten,
  victimOf,
  type ActiveDrill,
  type Fault,
} from '../faults/fault.ts';
import { loseDisk, type MemberDisk } from '../faults/lose-disk.ts';
import { scale } from '../faults/scale.ts';
import { registerUndo, withUndo } from '../faults/undo.ts';
import { badRelease } from './bad-release.ts';
import { drainedNode, evictFrom, setSchedulable } from './drain-node.ts';
import { injectInto, killContainer, killLeader, type KilledContainer } from './kill-container.ts';
import { loseNode, untilQuickFailover } from './lose-node.ts';
import { killPod } from './kill-pod.ts';

export interface DrilledCluster {
  readonly client: KubeClient;
  readonly app: App;
  readonly namespace: string;
  readonly load: ClusterLoad;
}

/** How long a force-deleted pod may stay reachable, in ms. */
const GONE_WITHIN = 15_000;
const PAUSE = 100;

interface DiskTarget {
  readonly client: KubeClient;
  readonly app: App;
  readonly namespace: string;
}

/** @throws DrillNotApplicable */
export async function clusterFault(
  cluster: DrilledCluster,
  name: DrillName,
  drilled: ActiveDrill,
): Promise<Fault> {
  if (isDatabaseDrill(name)) return databaseFault(name, serverContainers(cluster, drilled), drilled);
  switch (name) {
    case 'kill-instance':
      return killInstance(cluster, victimOf(drilled, isReady));
    case 'restart':
      return restart(drilled);
    case 'bad-canary':
      return badCanary(drilled);
    case 'scale':
      return scale(drilled);
    case 'kill-controller':
      return { act: () => killLeader(cluster.client, drilled.interrupted) };
    case 'lose-disk':
      return loseDisk(({ id }) => clusterDisk(cluster, id, drilled.interrupted), drilled);
    case 'kill-migrator':
      return migratorFault(drilled);
    case 'kill-ledger':
      return killLedger(cluster, drilled);
    case 'drain-node':
      return drainNode(cluster, drilled);
    case 'lose-node':
      return lostNode(cluster, drilled);
    case 'bad-release':
      return badRelease(cluster, drilled);
    case 'freeze-instance':
      throw new DrillNotApplicable('an instance on a cluster cannot be frozen from here');
  }
}

function isReady(instance: InstanceStatus): instance is InstanceStatus {
  return instance.state === 'ready';
}

function killInstance({ client, namespace, load }: DrilledCluster, { id, address }: InstanceStatus): Fault {
  return {
    victims: [id],
    act: async () => {
      const pod = await client.get(RESOURCE_TYPES.Pod, { namespace, name: id });
      if (pod === undefined) return `${id} was gone before it could be killed`;
      await killPod(client, pod);
      // A worker has no address to wait on.
      if (address === '') return undefined;
      await pollUntil(() => load.calls.isUnreachable(address), { interval: PAUSE, timeout: GONE_WITHIN });
      return undefined;
    },
    isNoticed: (status) => instancesOf(status).every((one) => one.id !== id),
  };
}

function serverContainers(
  { client, namespace }: DrilledCluster,
  { interrupted }: ActiveDrill,
): ServerProcesses {
  const containerOf = (name: string): KilledContainer => ({
    pod: { namespace, name },
    container: 'database',
  });
  return {
    kill: ({ id }) => killContainer(client, containerOf(id), interrupted),
    suffer: ({ id }, fault) => injectInto(client, containerOf(id), fault),
  };
}

/** Kills all of the ledger's pods, because any of them may be the active sequencer. */
async function killLedger({ client, app, namespace }: DrilledCluster, drilled: ActiveDrill): Promise<Fault> {
  const items = await listPods(client, { namespace, name: app.name }, 'ledger');
  if (items.length === 0) throw new DrillNotApplicable('the ledger does not run');
  const kill = ({ metadata: pod }: KubeObject): Promise<string | undefined> =>
    killContainer(client, { pod, container: 'ledger' }, drilled.interrupted);
  return { act: () => untilWritten(items.map(kill), drilled) };
}

async function drainNode(cluster: DrilledCluster, drilled: ActiveDrill): Promise<Fault> {
  const { node, victims, cordoned } = await nodeFor(cluster, drilled);
  const limit = (): AbortSignal =>
    AbortSignal.any([drilled.interrupted, AbortSignal.timeout(drilled.patience)]);
  return { victims, act: () => cordoned(() => evictFrom(cluster, node, limit())) };
}

/** `act` ends when requests may no longer fail, and the fault some time later. */
async function lostNode(cluster: DrilledCluster, drilled: ActiveDrill): Promise<Fault> {
  await untilQuickFailover(drilled);
  const { node, victims, cordoned } = await nodeFor(cluster, drilled);
  let ended: Promise<string | undefined> | undefined;
  const act = (): Promise<string | undefined> => {
    const { promise: isLost, resolve } = Promise.withResolvers<undefined>();
    ended = cordoned(async () => {
      const lost = await loseNode(cluster, node, drilled.interrupted);
      resolve(undefined);
      return lost.ended;
    });
    return Promise.race([isLost, ended]);
  };
  return { victims: [...victims, 'database'], act, recover: async () => ended };
}

interface DrilledNode {
  readonly node: string;
  /** The instances on it. */
  readonly victims: string[];
  /** Runs `work` while the node takes no pods. Both resolve with what went wrong. */
  readonly cordoned: (work: () => Promise<string | undefined>) => Promise<string | undefined>;
}

async function nodeFor(cluster: DrilledCluster, drilled: ActiveDrill): Promise<DrilledNode> {
  const node = await drainedNode(cluster, cluster.load.node);
  if (node === undefined)
    throw new DrillNotApplicable('there are no two nodes that take pods, with instances on one of them');
  return {
    node,
    victims: instancesOf(drilled.status)
      .filter((one) => one.node === node)
      .map(({ id }) => id),
    cordoned: (work) =>
      withUndo(
        registerUndo(['drill', '--release-node', node, ...drilled.options], drilled.target.env),
        () => setSchedulable(cluster.client, node, false).then(work),
        `${node} is still cordoned: kubectl uncordon ${node}`,
      ),
  };
}

/** Destroys a database member's disk on a cluster. The StatefulSet replaces the deleted claim and pod. */
function clusterDisk({ client, app, namespace }: DiskTarget, id: string, signal: AbortSignal): MemberDisk {
  const server = databaseServers(app).find(({ pod }) => pod === id);
  if (server === undefined) throw new OperationError(`${id} is not a member of the database of ${app.name}`);
  const pod = { namespace, name: id };
  const claim = { namespace, name: server.claim };
  const claimUid = async (): Promise<string | undefined> =>
    (await client.get(RESOURCE_TYPES.PersistentVolumeClaim, claim))?.metadata.uid;
  let lostUid: string | undefined;
  return {
    lose: async () => {
      lostUid = await claimUid();
      if (lostUid === undefined) return `${id} has no claim ${claim.name}`;
      // Kubernetes keeps the claim until the pod is gone.
      await client.remove(RESOURCE_TYPES.PersistentVolumeClaim, claim, { uid: lostUid });
      try {
        // The container is killed first, because deleting the pod alone would give the primary time for a switchover.
        return await killContainer(client, { pod, container: 'database' }, signal);
      } finally {
        await client.remove(RESOURCE_TYPES.Pod, pod, { gracePeriodSeconds: 0 });
      }
    },
    isReplaced: async () => {
      if ([undefined, lostUid].includes(await claimUid())) return false;
      const found = await client.get<Pod>(RESOURCE_TYPES.Pod, pod);
      return found !== undefined && isConditionTrue(found, 'Ready');
    },
  };
}
