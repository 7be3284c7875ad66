/**
 * `holdfast controller --cluster` is the Kubernetes operator. Of several replicas one is the leader, and the others
 * wait with a warm cache.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { isIPv6 } from 'node:net';
import {
  createLogger,
  defined,
  OperationError,
  UserError,
  type DaemonContext,
  type LogLevel,
} from '@holdfast/base';
import { LoopProgress } from '@holdfast/base/liveness';
import { METRICS_CONTENT_TYPE } from '@holdfast/base/metrics';
import { version } from '@holdfast/base/processes';
import { KubeClient } from '@holdfast/kube';
import { inClusterConnection, kubeconfigConnection } from '@holdfast/kube/config';
import { fetchAgentReport } from '../../platform/database/single-agents.ts';
import { NodeWatch } from '../../platform/nodes/node-watch.ts';
import type { Images } from '../../platform/objects/container-settings.ts';
import { routerStates } from '../../platform/routers/router-states.ts';
import { sendProbe } from '../../platform/observe/unready-probes.ts';
import { OperatorMetrics } from './operator-metrics.ts';
import { runOperator, type OperatorDependencies } from './run-operator.ts';

const HEALTH_PORT = '8081';
/** No reconciliation takes this many ms, even with an API server that needs seconds for each write. */
const STALLED_AFTER = 600_000;

/**
 * Runs until it is signalled.
 * @returns the exit code
 */
export async function clusterController(context: DaemonContext): Promise<number> {
  const { env, interrupted } = context;
  const logger = createLogger(context);
  const log = (about: string, text: string, level?: LogLevel): void => logger(about)(text, level);
  // A developer can run the operator outside a pod, against the kubeconfig's current context.
  const isInPod = env['KUBERNETES_SERVICE_HOST'] !== undefined;
  const connection = await (isInPod ? inClusterConnection(env) : kubeconfigConnection({ env }));
  const client = new KubeClient(connection, {
    userAgent: `holdfast/${version()}`,
    manager: 'holdfast',
  });
  const namespace = env['HOLDFAST_NAMESPACE'];
  let ready = false;
  const metrics = new OperatorMetrics();
  const progress = new LoopProgress(STALLED_AFTER);
  const dependencies: OperatorDependencies = {
    client,
    ...defined({ namespace: namespace === '' ? undefined : namespace }),
    images: imagesOf(env),
    // Services that name no IP family get that of the API server, and so do their endpoints.
    ipv6: isIPv6(env['KUBERNETES_SERVICE_HOST'] ?? ''),
    controllerNamespace: isInPod ? client.namespace : undefined,
    identity: env['POD_NAME'] ?? `holdfast-${process.pid}`,
    routers: routerStates,
    askAgent: fetchAgentReport,
    sendProbe,
    nodes: env['NODE_NAME'] === undefined ? undefined : new NodeWatch(env['NODE_NAME']),
    metrics,
    progress,
    log,
    now: Date.now,
    random: (bytes) => randomBytes(bytes).toString('base64url'),
    jitter: Math.random,
    onReady: () => (ready = true),
  };
  const probes = { '/live': () => !progress.isStalled, '/ready': () => ready };
  const health = await serveHealth(Number(env['HOLDFAST_HEALTH_PORT'] ?? HEALTH_PORT), probes, metrics);
  try {
    await runOperator(dependencies, interrupted);
    return 0;
  } finally {
    health.close();
    health.closeAllConnections();
  }
}

function imagesOf(env: DaemonContext['env']): Images {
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

async function serveHealth(
  port: number,
  probes: Readonly<Partial<Record<string, () => boolean>>>,
  metrics: OperatorMetrics,
): Promise<Server> {
  const server = createServer((request, response) => {
    const [path, query] = (request.url ?? '').split('?');
    if (path === '/metrics') {
      metrics.text(new URLSearchParams(query).get('app') ?? undefined).then(
        (text) => response.writeHead(200, { 'content-type': METRICS_CONTENT_TYPE }).end(text),
        () => response.writeHead(500).end(),
      );
      return;
    }
    const isHealthy = probes[path ?? '']?.() === true;
    response.writeHead(isHealthy ? 200 : 503).end();
  });
  server.listen(port);
  await once(server, 'listening').catch((cause: unknown) => {
    throw new OperationError(`port ${port} can't be listened on`, { cause });
  });
  return server;
}
