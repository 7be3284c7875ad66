/** Reads an application's metrics from the pods that the caller may reach. */
import { defined, messageOf, OperationError } from '@holdfast/base';
import {
  exposition,
  gatherMetrics,
  SOURCE_TIMEOUT,
  type MetricsReport,
  type MetricsSource,
} from '@holdfast/base/metrics';
import type { Status } from '@holdfast/engine/status';
import { statusMetrics } from '@holdfast/engine/watchers';
import { fetchFromPod, RESOURCE_TYPES, type KubeClient, type PodClient, type Selector } from '@holdfast/kube';
import { PORTS, SERVICE_LABEL } from '../platform/objects/names.ts';
import type { Pod } from '../platform/observe/kinds.ts';
import { sqlProxyContainer } from '../platform/observe/sql-proxy-container.ts';
import type { AppRef } from './app-access.ts';
import { appSelector } from './app-pods.ts';
import { CONTROLLER_PODS } from './logs/logs.ts';

export type MetricsClient = PodClient & Pick<KubeClient, 'list'>;

const METRICS_PORTS: Readonly<Record<string, number>> = {
  router: PORTS.state,
  database: PORTS.state,
  ledger: PORTS.ledger,
};

export async function clusterMetrics(
  { client, ref }: { readonly client: MetricsClient; readonly ref: AppRef },
  status: Status,
): Promise<MetricsReport> {
  const labels = { namespace: ref.namespace, app: ref.name };
  const missing: string[] = [];
  const [pods, own] = await Promise.all([
    runningPods(client, appSelector(ref)).catch((error: unknown) => {
      missing.push(`routers, database and ledger: ${messageOf(error)}`);
      return [];
    }),
    // Everything except the reconcile counts also follows from the App's status.
    leaderMetrics(client, ref).catch((error: unknown) => {
      missing.push(`the controller's reconcile counts: ${messageOf(error)}`);
      return exposition(statusMetrics(status));
    }),
  ]);
  const sources = pods.flatMap((pod): MetricsSource[] => {
    const { name, labels: { 'app.kubernetes.io/name': part = '', [SERVICE_LABEL]: service } = {} } =
      pod.metadata;
    const port = service === undefined ? METRICS_PORTS[part] : sqlProxyContainer(pod) && PORTS.proxyMetrics;
    if (port === undefined) return [];
    const podLabels = {
      ...labels,
      pod: name,
      ...(part === 'database' ? { member: name } : {}),
      ...defined({ service }),
    };
    return [{ id: name, labels: podLabels, read: () => readPod(client, pod, port, '/metrics') }];
  });
  const app = { id: 'app', labels, read: () => Promise.resolve(own) };
  const report = await gatherMetrics([app, ...sources], labels);
  return { text: report.text, missing: [...missing, ...report.missing] };
}

/** A replica that does not lead responds with no metrics for an App. */
async function leaderMetrics(client: MetricsClient, { namespace, name }: AppRef): Promise<string> {
  const pods = await runningPods(client, CONTROLLER_PODS.selector);
  const path = `/metrics?${new URLSearchParams({ app: `${namespace}/${name}` }).toString()}`;
  const results = await Promise.allSettled(pods.map((pod) => readPod(client, pod, PORTS.state, path)));
  for (const result of results) if (result.status === 'fulfilled' && result.value !== '') return result.value;
  const failure = results.find((result) => result.status === 'rejected');
  throw new OperationError(failure ? messageOf(failure.reason) : 'no controller is reconciling this App');
}

async function runningPods(client: MetricsClient, selector: Selector): Promise<Pod[]> {
  const { items } = await client.list<Pod>(RESOURCE_TYPES.Pod, selector);
  return items.filter((pod) => pod.status?.phase === 'Running');
}

/** @throws OperationError unless the pod responds with success */
export async function readPod(
  client: PodClient,
  { metadata }: Pod,
  port: number,
  path: string,
): Promise<string> {
  const pod = { namespace: metadata.namespace ?? '', name: metadata.name };
  const signal = AbortSignal.timeout(SOURCE_TIMEOUT);
  const response = await fetchFromPod(client, { pod, port }, { method: 'GET', path, signal });
  const text = await response.text();
  if (response.ok) return text;
  const hint = response.status === 403 ? '; this needs get and create on pods/portforward' : '';
  throw new OperationError(`the response was ${response.status}${hint}`);
}
