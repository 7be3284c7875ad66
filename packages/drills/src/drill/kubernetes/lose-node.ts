/**
 * Imitates the loss of a node without access to it. The node is cordoned, the application's instances on it are force-deleted, and its
 * routers, ledgers and database servers are frozen. An instance cannot be frozen, because its image may have no shell.
 */
import { pollUntil, sleep } from '@holdfast/base';
import { isConditionTrue, listPods, SERVICE_LABEL, type Pod } from '@holdfast/kubernetes/drills';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { ActiveDrill } from '../faults/fault.ts';
import { freeze, NODE_LOSS_SECONDS } from '../faults/temporary-faults.ts';
import { leavesWithNode, PART_LABEL, type FaultTarget } from './drain-node.ts';
import { injectInto } from './kill-container.ts';
import { killPod } from './kill-pod.ts';

const FROZEN_SECONDS = 15;
/** Each has a container of the same name. */
const FROZEN_PARTS = ['router', 'ledger', 'database'];

/** How long to wait for the failover timeout to shrink, in ms. That takes 30 s after an overload. */
const CALM_TIMEOUT = 60_000;

/** The pods that an earlier drill has started may have lengthened the failover timeout beyond the time for failed requests. */
export async function untilQuickFailover({
  status,
  lease,
  interrupted: signal,
}: Pick<ActiveDrill, 'status' | 'lease' | 'interrupted'>): Promise<void> {
  if (!hasSeveralServers(status.database)) return;
  const isQuick = async (): Promise<boolean> => {
    const { base = 0, current = 0 } = (await lease()).timeouts ?? {};
    return current <= Math.max(base, (NODE_LOSS_SECONDS * 1_000) / 2);
  };
  await pollUntil(isQuick, { interval: 500, timeout: CALM_TIMEOUT, signal });
}

export interface LostNode {
  /** Resolves when the frozen processes run again, or with a description of what went wrong. */
  readonly ended: Promise<string | undefined>;
}

/** Resolves when the time for failed requests is over. */
export async function loseNode(
  { client, app, namespace }: FaultTarget,
  node: string,
  signal: AbortSignal,
): Promise<LostNode> {
  const pods = (await listPods(client, { namespace, name: app.name })).filter(
    (pod) => pod.spec.nodeName === node && isConditionTrue(pod, 'Ready') && leavesWithNode(pod, app),
  );
  const lose = async (victim: Pod): Promise<string | undefined> => {
    const { name, labels = {} } = victim.metadata;
    const pod = { namespace, name };
    const container = labels[PART_LABEL] ?? '';
    if (labels[SERVICE_LABEL] !== undefined) await killPod(client, victim);
    else if (FROZEN_PARTS.includes(container))
      return injectInto(client, { pod, container }, freeze(FROZEN_SECONDS));
    return undefined;
  };
  const ended = Promise.all(pods.map(lose)).then((problems) => problems.find((one) => one !== undefined));
  const passed = sleep(NODE_LOSS_SECONDS * 1_000, signal);
  // A refused request ends the drill at once.
  await Promise.race([passed, ended.then(() => passed)]);
  return { ended };
}
