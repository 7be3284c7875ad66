/** Reads what `doctor` needs to know to name the upgrade steps on a cluster. It changes nothing. */
import { valueAt } from '@holdfast/base';
import type { OldProxy, UpgradeFacts } from '@holdfast/client/upgrade';
import { RESOURCE_TYPES, unlessForbidden, type KubeClient, type KubeObject } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import { APP_LABEL, CONTROLLERS, PORTS, SERVICE_LABEL } from '../../platform/objects/names.ts';
import type { Pod } from '../../platform/observe/kinds.ts';
import { hasOldProxy, hasOldSidecarPort, isInstance, readsStale } from '../../platform/outdated-instances.ts';
import { appSelector, listPods } from '../app-pods.ts';
import { readVersions } from '../cluster-versions.ts';
import type { Cluster } from '../connection.ts';
import { readPod } from '../metrics.ts';

/** @throws KubeError if the user may not list the application's pods and Deployments */
export async function clusterUpgradeFacts(
  { client, namespace }: Pick<Cluster, 'client' | 'namespace'>,
  app: App,
  flags: string,
): Promise<UpgradeFacts> {
  const ref = { namespace, name: app.name };
  const [{ cli, controller }, pods, deployments, policies, denied] = await Promise.all([
    readVersions(client, ref),
    listPods(client, ref),
    client.list<KubeObject>(RESOURCE_TYPES.Deployment, appSelector(ref)),
    client.list<KubeObject>(RESOURCE_TYPES.NetworkPolicy, { namespace }).catch(unlessForbidden),
    deniedToController(client, namespace).catch(unlessForbidden),
  ]);
  const instances = pods.filter(isInstance);
  return {
    app,
    isCluster: true,
    flags,
    cli,
    // An application that is not deployed yet has nothing to upgrade, however old the controller is.
    controller: pods.length + deployments.items.length === 0 ? undefined : controller,
    oldProxy: await oldProxy(client, instances.filter(hasOldProxy)),
    deployments: servicesOf(deployments.items),
    staleReaders: servicesOf(instances.filter((pod) => readsStale(pod, app))),
    onOldSidecarPort: servicesOf(instances.filter(hasOldSidecarPort)),
    ownPolicies: (policies?.items ?? [])
      .filter(({ metadata }) => metadata.labels?.[APP_LABEL] === undefined)
      .map(({ metadata }) => metadata.name),
    deniedToController: denied ?? [],
  };
}

function servicesOf(objects: readonly KubeObject[]): string[] {
  return [...new Set(objects.flatMap(({ metadata }) => metadata.labels?.[SERVICE_LABEL] ?? []))].toSorted();
}

async function oldProxy(client: KubeClient, pods: readonly Pod[]): Promise<OldProxy | undefined> {
  if (pods.length === 0) return undefined;
  const counts = await Promise.all(
    pods.map((pod) => readPod(client, pod, PORTS.proxyMetrics, '/metrics').then(movedIn, () => undefined)),
  );
  const moved = counts.reduce<number>((sum, count) => sum + (count ?? 0), 0);
  // A proxy that could not be asked may be the one that has moved a connection.
  return { services: servicesOf(pods), moved: moved === 0 && counts.includes(undefined) ? undefined : moved };
}

/** Reads how many connections a proxy has moved from its metrics. */
export function movedIn(metrics: string): number | undefined {
  const count = /^holdfast_sql_proxy_events_total\{event="moved"\} (\d+)$/m.exec(metrics)?.[1];
  return count === undefined ? undefined : Number(count);
}

/** Asks about the permissions that the controller needs since 0.6.0. Usually only an administrator may ask. */
async function deniedToController(client: KubeClient, namespace: string): Promise<string[]> {
  const [controller, ...others] = (await client.list<KubeObject>(RESOURCE_TYPES.Deployment, CONTROLLERS))
    .items;
  // With several controllers, the App does not say which one manages it.
  if (controller === undefined || others.length > 0) return [];
  const needed = {
    'get Leases in kube-node-lease': {
      verb: 'get',
      group: 'coordination.k8s.io',
      resource: 'leases',
      namespace: 'kube-node-lease',
    },
    'patch EndpointSlices': {
      verb: 'patch',
      group: 'discovery.k8s.io',
      resource: 'endpointslices',
      namespace,
    },
  };
  const { apiVersion, kind } = RESOURCE_TYPES.SubjectAccessReview;
  const denied = Object.entries(needed).map(async ([name, resourceAttributes]) => {
    const spec = { ...accountOf(controller), resourceAttributes };
    const review = { apiVersion, kind, metadata: { name: '' }, spec };
    return valueAt(await client.create<KubeObject>(review), 'status', 'allowed') === true ? [] : [name];
  });
  return (await Promise.all(denied)).flat();
}

/** Returns a Deployment's service account, as the API server authenticates it. */
function accountOf(deployment: KubeObject): { user: string; groups: string[] } {
  const { namespace } = deployment.metadata;
  const name = valueAt(deployment, 'spec', 'template', 'spec', 'serviceAccountName');
  return {
    user: `system:serviceaccount:${namespace}:${typeof name === 'string' ? name : 'default'}`,
    groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, 'system:authenticated'],
  };
}
