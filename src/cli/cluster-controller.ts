/**
 * `controller --cluster`: looks after every application of a cluster, in a pod. Several may run; one
 * leads, the others wait with a warm cache.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { isIPv6 } from 'node:net';
import { messageOf, OperationError, UserError } from '../app/failure.ts';
import { LoadScaling } from '../controller/load-scaling.ts';
import { inClusterConnection } from '../platform/kubernetes/api/connection.ts';
import { kubeconfigConnection } from '../platform/kubernetes/api/kubeconfig.ts';
import { KeyedQueue } from '../platform/kubernetes/api/keyed-queue.ts';
import { KubeClient } from '../platform/kubernetes/api/kube-client.ts';
import { alreadyExists, isConflict, isNotFound } from '../platform/kubernetes/api/kube-error.ts';
import { lead } from '../platform/kubernetes/api/leader-election.ts';
import { roundParts } from '../platform/kubernetes/application-round.ts';
import { ClusterCache } from '../platform/kubernetes/cluster-cache.ts';
import { ClusterSessions } from '../platform/kubernetes/cluster-sessions.ts';
import { ConfirmedRouters } from '../platform/kubernetes/confirmed-routers.ts';
import { DatabaseTurns } from '../platform/kubernetes/database-turns.ts';
import { EndingNamespaces } from '../platform/kubernetes/ending-namespaces.ts';
import type { Images } from '../platform/kubernetes/objects/pod-parts.ts';
import type { AppObject } from '../platform/kubernetes/observe/kinds.ts';
import { PerApp } from '../platform/kubernetes/per-app.ts';
import { RoundCache } from '../platform/kubernetes/round-cache.ts';
import { LoadLooks } from '../scaling/load-looks.ts';
import { routerStates, type AskRouters } from '../platform/kubernetes/router-states.ts';
import { lookAfter, type RoundSurroundings } from './cluster-round.ts';
import { print } from './output.ts';
import type { VerbContext } from './verb.ts';
import { version } from './version.ts';

/** Applications that are worked on at the same time. */
const CONCURRENCY = 4;
const HEALTH_PORT = '8081';
const LEASE = 'holdfast-controller';

interface Surroundings extends Omit<
  RoundSurroundings,
  'sessions' | 'loadLooks' | 'computed' | 'scaling' | 'parts'
> {
  readonly cache: ClusterCache;
  readonly images: Images;
  readonly ipv6: boolean;
  readonly routers: AskRouters;
  readonly random: (bytes: number) => string;
}

/** Runs until it is told to end. @returns the exit code */
export async function clusterController(context: VerbContext): Promise<number> {
  const { env, interrupted } = context;
  const log = (about: string, text: string): void =>
    print(context, `${new Date().toISOString()} ${about}: ${text}`);
  // Outside a pod, as a developer runs it, the kubeconfig says which cluster.
  const isInPod = env['KUBERNETES_SERVICE_HOST'] !== undefined;
  const connection = await (isInPod ? inClusterConnection(env) : kubeconfigConnection({ env }));
  const client = new KubeClient(connection, {
    userAgent: `holdfast/${version()}`,
    manager: 'holdfast',
  });
  const namespace = env['HOLDFAST_NAMESPACE'];
  const onError = (error: unknown): void => log('cluster', messageOf(error));
  const cache = new ClusterCache(client, {
    ...(namespace === undefined || namespace === '' ? {} : { namespace }),
    onError,
  });
  const identity = env['POD_NAME'] ?? `holdfast-${process.pid}`;
  const routing = { routers: routerStates, confirmed: new ConfirmedRouters() };
  // Services without a word on it, and so their endpoints, have the family of the API server's.
  const ipv6 = isIPv6(env['KUBERNETES_SERVICE_HOST'] ?? '');
  const random = (bytes: number): string => randomBytes(bytes).toString('base64url');
  const around = {
    client,
    cache,
    images: imagesOf(env),
    ipv6,
    identity,
    log,
    now: Date.now,
    random,
    ...routing,
  };
  let ready = false;
  const health = await serveHealth(Number(env['HOLDFAST_HEALTH_PORT'] ?? HEALTH_PORT), () => ready);
  try {
    await cache.start(interrupted);
    ready = true;
    const options = { namespace: client.namespace, name: LEASE, identity, random: Math.random, onError };
    await lead(client, options, (signal, mayAct) => work(around, signal, mayAct), interrupted);
    return 0;
  } finally {
    health.close();
    health.closeAllConnections();
  }
}

/** The leader's work: every application once, and whenever something of it changes. */
async function work(around: Surroundings, signal: AbortSignal, mayAct: () => boolean): Promise<void> {
  const { cache, log } = around;
  log('controller', 'leads');
  const ending = new EndingNamespaces({
    now: () => performance.now(),
    tell: (app) => log(app, 'its namespace is being removed: nothing is made there any more'),
  });
  const queue = new KeyedQueue({
    concurrency: CONCURRENCY,
    work: async (key) => {
      const app = { key, uid: cache.app(key)?.metadata.uid };
      const again = await ending.look(app, async () => (await lookAfter(key, shared, mayAct))?.again);
      if (again !== undefined) queue.addAfter(key, again);
    },
    onError: (key, error) => {
      if (!isOvertaken(error)) log(key, messageOf(error));
    },
  });
  const sessions = new ClusterSessions({
    wake: (key) => queue.add(key),
    mayAct,
    onError: (key, error) => {
      if (!isOvertaken(error)) log(key, messageOf(error));
    },
  });
  sessions.start(signal);
  const databaseTurns = new DatabaseTurns((key) => queue.add(key));
  const loadLooks = new PerApp(() => new LoadLooks());
  const computed = new PerApp(() => new RoundCache());
  const shared = {
    ...around,
    sessions,
    loadLooks,
    computed,
    scaling: new PerApp(() => new LoadScaling()),
    parts: (object: AppObject) =>
      roundParts({ ...around, sessions, databaseTurns, loadLooks, computed }, object),
  };
  const forget = cache.onChange((key) => queue.add(key));
  try {
    await queue.run(signal);
  } finally {
    forget();
    log('controller', 'does not lead any more');
  }
}

/** Something has changed since it was looked at; the next round looks again. */
function isOvertaken(error: unknown): boolean {
  return isConflict(error) || alreadyExists(error) || isNotFound(error);
}

function imagesOf(env: VerbContext['env']): Images {
  const { HOLDFAST_IMAGE, HOLDFAST_DATABASE_IMAGE, HOLDFAST_IMAGE_PULL_POLICY } = env;
  if (HOLDFAST_IMAGE === undefined || HOLDFAST_DATABASE_IMAGE === undefined)
    throw new UserError(
      'HOLDFAST_IMAGE and HOLDFAST_DATABASE_IMAGE must name the images that pods are made from',
    );
  return {
    holdfast: HOLDFAST_IMAGE,
    database: HOLDFAST_DATABASE_IMAGE,
    pullPolicy: HOLDFAST_IMAGE_PULL_POLICY ?? 'IfNotPresent',
  };
}

async function serveHealth(port: number, isReady: () => boolean): Promise<Server> {
  const server = createServer((request, response) => {
    const isWell = request.url === '/live' || (request.url === '/ready' && isReady());
    response.writeHead(isWell ? 200 : 503).end();
  });
  server.listen(port);
  await once(server, 'listening').catch((cause: unknown) => {
    throw new OperationError(`port ${port} can't be listened on`, { cause });
  });
  return server;
}
