/**
 * The operator's main loop: it fills the cache, waits to become the leader, and then reconciles every App from a work
 * queue.
 */
import { messageOf } from '@holdfast/base';
import type { LoopProgress } from '@holdfast/base/liveness';
import { version } from '@holdfast/base/processes';
import { CanaryWatch, ReleaseWatch, LoadSampler, LoadScaling } from '@holdfast/engine/watchers';
import { alreadyExists, isConflict, isNotFound, keyOf, type KubeClient } from '@holdfast/kube';
import { KeyedQueue, lead } from '@holdfast/kube/controllers';
import { reconcileInputs, type ReconcileServices } from '../../platform/reconcile-inputs.ts';
import { ClusterCache } from '../../platform/cluster-cache.ts';
import { ClusterSessions } from '../../platform/handoff/cluster-sessions.ts';
import { ConfirmedRouters } from '../../platform/routers/confirmed-routers.ts';
import { DatabaseUpgradeQueue } from '../../platform/database/upgrade-queue.ts';
import { SingleAgents, type FetchAgentReport } from '../../platform/database/single-agents.ts';
import { probeNamespace, TerminatingNamespaces } from '../../platform/terminating-namespaces.ts';
import { slowWriteSeconds } from '../../platform/nodes/cluster-warnings.ts';
import { PodWithdrawer } from '../../platform/nodes/pod-withdrawer.ts';
import type { NodeWatch } from '../../platform/nodes/node-watch.ts';
import { CONTROLLER_LEASE } from '../../platform/objects/names.ts';
import type { AppObject } from '../../platform/observe/kinds.ts';
import { PerApp } from '../../platform/per-app.ts';
import { ReconcileCache } from '../../platform/reconcile-cache.ts';
import { UnreadyProbes, type SendProbe } from '../../platform/observe/unready-probes.ts';
import { AppNotifications } from './app-notifications.ts';
import type { OperatorMetrics } from './operator-metrics.ts';
import { reconcileApp, type ReconcileContext, type ReconciledApp } from './reconcile-app.ts';
import { untilUpgradable } from './upgrade-gate.ts';

/** How many Apps are reconciled at the same time. */
const CONCURRENCY = 4;

export interface OperatorDependencies
  extends
    Pick<ReconcileServices, 'images' | 'ipv6' | 'controllerNamespace' | 'routers' | 'now' | 'random'>,
    Pick<ReconcileContext, 'identity' | 'log'> {
  readonly client: KubeClient;
  /** The namespace to watch. The default is all namespaces. */
  readonly namespace?: string;
  /** Absent where the operator cannot reach pods. */
  readonly askAgent?: FetchAgentReport;
  readonly sendProbe?: SendProbe;
  readonly nodes?: NodeWatch | undefined;
  readonly metrics?: OperatorMetrics;
  /** Follows the reconciliations, for the liveness probe. */
  readonly progress?: LoopProgress;
  /** Returns a number from 0 to 1, so that replicas do not all retry at the same moment. */
  readonly jitter: () => number;
  /** Called once the cache is synced and this replica could lead. */
  readonly onReady: () => void;
}

interface LeaderContext extends OperatorDependencies {
  readonly cache: ClusterCache;
}

/** Runs until the signal is aborted, and then releases the lease. */
export async function runOperator(dependencies: OperatorDependencies, signal: AbortSignal): Promise<void> {
  const { client, namespace, identity, jitter: random, log, nodes } = dependencies;
  const onError = (error: unknown): void => log('cluster', messageOf(error), 'error');
  const cache = new ClusterCache(client, { namespace, random, onError });
  await cache.start(signal);
  await untilUpgradable({ ...dependencies, version: version(), apps: () => cache.apps() }, signal);
  if (signal.aborted) return;
  dependencies.onReady();
  void nodes?.run(
    { client, pods: () => cache.pods(), log: (text, level) => log('cluster', text, level) },
    signal,
  );
  const options = { namespace: client.namespace, name: CONTROLLER_LEASE, identity, nodes, random, onError };
  await lead(
    client,
    options,
    (term, mayAct) => reconcileAll({ ...dependencies, cache }, term, mayAct),
    signal,
  );
}

/** As the leader, reconciles every App once and again whenever one of its objects changes. */
async function reconcileAll(
  context: LeaderContext,
  signal: AbortSignal,
  mayAct: () => boolean,
): Promise<void> {
  const { cache, log, askAgent: ask, sendProbe, metrics } = context;
  metrics?.lead(true);
  log('controller', 'became the leader');
  const onError = (key: string, error: unknown): void => {
    if (isStaleWrite(error)) return;
    log(key, messageOf(error), 'error');
    metrics?.addError(key);
  };
  const ending = new TerminatingNamespaces({
    now: () => performance.now(),
    tell(app) {
      log(app, 'its namespace is being deleted, so nothing is created there any more');
      sessions.forget(app);
    },
  });
  const queue = new KeyedQueue({
    concurrency: CONCURRENCY,
    work: async (key) => {
      const app = { key, uid: cache.app(key)?.metadata.uid };
      const reconcile = (): Promise<ReconciledApp | undefined> => {
        const work = (): Promise<ReconciledApp | undefined> => reconcileApp(key, shared, mayAct);
        return context.progress?.track(work) ?? work();
      };
      const again = await ending.look(
        app,
        async () => (await (metrics?.measure(key, reconcile) ?? reconcile()))?.again,
      );
      if (app.uid === undefined) metrics?.forget(key);
      if (again !== undefined) queue.addAfter(key, again);
    },
    onError,
  });
  const sessions = new ClusterSessions({ wake: (key) => queue.add(key), mayAct, onError });
  sessions.start(signal);
  const kept = {
    ...context,
    sessions,
    notifications: new AppNotifications({ ...context, mayAct, wake: (key) => queue.add(key) }),
    confirmed: new ConfirmedRouters(),
    databaseTurns: new DatabaseUpgradeQueue((key) => queue.add(key)),
    agents: ask && new SingleAgents({ ask, wake: (key) => queue.add(key), signal }),
    probes: sendProbe && new PerApp(() => new UnreadyProbes(sendProbe, () => performance.now())),
    loadLooks: new PerApp(() => new LoadSampler(() => performance.now())),
    primaries: new PerApp(() => ({})),
    computed: new PerApp(() => new ReconcileCache()),
    scaling: new PerApp(() => new LoadScaling()),
    canaries: new PerApp(() => new CanaryWatch()),
    releases: new PerApp(() => new ReleaseWatch()),
  };
  const shared = {
    ...kept,
    parts: async (object: AppObject) => {
      await probeNamespace(context.client, cache.view(), object);
      return reconcileInputs(kept, object);
    },
  };
  const forget = cache.onChange((key) => queue.add(key));
  const withdrawer = new PodWithdrawer(
    {
      client: context.client,
      pods: () => cache.pods(),
      log: (text, level) => log('cluster', text, level),
      services: () => cache.view().all('Service'),
    },
    signal,
  );
  let known = '';
  const forgetNodes = context.nodes?.onRound((verdicts) => {
    if (mayAct()) withdrawer.withdrawFrom(verdicts.silent);
    const { silent, dead, blocked } = verdicts;
    const now = JSON.stringify([
      [...silent.keys()],
      [...dead],
      [...blocked],
      slowWriteSeconds(context.client.writeLatency),
    ]);
    if (now !== known) for (const { metadata } of cache.apps()) queue.add(keyOf(metadata));
    known = now;
  });
  try {
    await queue.run(signal);
  } finally {
    forget();
    forgetNodes?.();
    metrics?.lead(false);
    log('controller', 'is no longer the leader');
  }
}

/** The write was based on a stale object. The watch event for the newer one triggers another reconciliation. */
function isStaleWrite(error: unknown): boolean {
  return isConflict(error) || alreadyExists(error) || isNotFound(error);
}
