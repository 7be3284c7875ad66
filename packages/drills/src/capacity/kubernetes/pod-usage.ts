/**
 * Reads the CPU and memory usage of an application's pods from the metrics server, which averages over the last
 * seconds.
 */
import { valueAt } from '@holdfast/base';
import { quantity, RESOURCE_TYPES, type KubeClient, type KubeObject } from '@holdfast/kube';
import { APP_LABEL, SERVICE_LABEL, sqlProxyContainer, type Pod } from '@holdfast/kubernetes/drills';

export interface PodUsage {
  readonly name: string;
  readonly service?: string;
  /** The number of CPUs in use. */
  readonly cpu: number;
  /** The memory in bytes. */
  readonly memory: number;
}

export interface NodeUsage {
  readonly node: string;
  readonly processors: number;
  /** The number of CPUs in use by any process on the node. */
  readonly busy: number;
  /** The application's pods on this node. */
  readonly pods: readonly PodUsage[];
}

const METRICS = '/apis/metrics.k8s.io/v1beta1';

/** Returns the busiest node that has pods of the application, or undefined without a metrics server or permission. */
export async function fullestNode(
  client: KubeClient,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): Promise<NodeUsage | undefined> {
  const labelSelector = `${APP_LABEL}=${name}`;
  const query = new URLSearchParams({ labelSelector }).toString();
  try {
    const [{ items: pods }, { items: nodes }, ...used] = await Promise.all([
      client.list<Pod>(RESOURCE_TYPES.Pod, { namespace, labelSelector }),
      client.list<KubeObject>(RESOURCE_TYPES.Node),
      metricsAt(client, `${METRICS}/namespaces/${encodeURIComponent(namespace)}/pods?${query}`),
      metricsAt(client, `${METRICS}/nodes`),
    ]);
    return fullestOf({ pods, nodes, ofPods: used[0] ?? [], ofNodes: used[1] ?? [] });
  } catch {
    return undefined;
  }
}

async function metricsAt(client: KubeClient, path: string): Promise<readonly object[]> {
  const { status, body } = await client.raw('GET', path);
  if (status !== 200) throw new Error(`${path}: ${status}`);
  const items = valueAt(JSON.parse(body.toString()), 'items');
  return Array.isArray(items) ? (items as object[]) : [];
}

export interface Usages {
  readonly pods: readonly Pod[];
  readonly nodes: readonly KubeObject[];
  /** PodMetrics and NodeMetrics (metrics.k8s.io). */
  readonly ofPods: readonly object[];
  readonly ofNodes: readonly object[];
}

/** Pure. */
export function fullestOf({ pods, nodes, ofPods, ofNodes }: Usages): NodeUsage | undefined {
  const found = nodes.flatMap((node): NodeUsage[] => {
    const { name } = node.metadata;
    const here = pods.filter(({ spec }) => spec.nodeName === name);
    const used = ofNodes.find((metrics) => valueAt(metrics, 'metadata', 'name') === name);
    const processors = quantity(valueAt(node, 'status', 'capacity', 'cpu')) ?? 0;
    if (here.length === 0 || used === undefined || processors === 0) return [];
    const busy = quantity(valueAt(used, 'usage', 'cpu')) ?? 0;
    return [{ node: name, processors, busy, pods: here.flatMap((pod) => usageOf(pod, ofPods)) }];
  });
  return found.toSorted((a, b) => b.busy / b.processors - a.busy / a.processors)[0];
}

/** A pod's SQL proxy is listed apart, or a service with one busy thread would seem to have several. */
function usageOf(pod: Pod, ofPods: readonly object[]): PodUsage[] {
  const { name, labels: { [SERVICE_LABEL]: service } = {} } = pod.metadata;
  const used = ofPods.find((metrics) => valueAt(metrics, 'metadata', 'name') === name);
  const containers = valueAt(used, 'containers');
  if (!Array.isArray(containers)) return [];
  const proxy = sqlProxyContainer(pod)?.name;
  const isProxy = (container: unknown): boolean =>
    proxy !== undefined && valueAt(container, 'name') === proxy;
  return [
    {
      name,
      ...totalOf(containers.filter((one) => !isProxy(one))),
      ...(service === undefined ? {} : { service }),
    },
    ...containers.filter(isProxy).map((one) => ({ name: `${name}/${proxy}`, ...totalOf([one]) })),
  ];
}

function totalOf(containers: readonly unknown[]): Pick<PodUsage, 'cpu' | 'memory'> {
  const sum = (of: 'cpu' | 'memory'): number =>
    containers.reduce(
      (total: number, container) => total + (quantity(valueAt(container, 'usage', of)) ?? 0),
      0,
    );
  return { cpu: sum('cpu'), memory: sum('memory') };
}
