/** Reads what keeps a cluster's controller from being upgraded to this version. It changes nothing. */
import { OLDEST_RUNNING } from '@holdfast/engine/status';
import { keyOf, RESOURCE_TYPES, type KubeClient, type KubeObject } from '@holdfast/kube';
import { APP_LABEL } from './objects/names.ts';
import type { AppObject, Pod } from './observe/kinds.ts';
import { oldPodsOf } from './old-pods.ts';

export interface UpgradeScope {
  /** The default is all namespaces. */
  readonly namespace?: string | undefined;
  /** See `oldPodsOf`. */
  readonly newImages?: readonly string[];
}

/** Returns the reason, followed by one line for each step to take, or undefined if the upgrade may begin. */
export async function readUpgradeBlocker(
  client: KubeClient,
  { namespace, newImages }: UpgradeScope = {},
): Promise<string | undefined> {
  const ofApps = { namespace, labelSelector: APP_LABEL };
  const [apps, pods, deployments, sets] = await Promise.all([
    client.list<AppObject>(RESOURCE_TYPES.App, { namespace }),
    client.list<Pod>(RESOURCE_TYPES.Pod, ofApps),
    client.list<KubeObject>(RESOURCE_TYPES.Deployment, ofApps),
    client.list<KubeObject>(RESOURCE_TYPES.StatefulSet, ofApps),
  ]);
  const live = { pods: pods.items, workloads: [...deployments.items, ...sets.items] };
  const steps = apps.items.flatMap((app) => {
    const { services, awaited } = oldPodsOf(app, live, newImages);
    const { metadata } = app;
    return [
      ...services.map(
        (service) => `holdfast restart ${service} --context CONTEXT --namespace ${metadata.namespace}`,
      ),
      ...awaited.map((pod) => `wait until the pod ${pod} has been replaced; see holdfast status`),
    ].map((step) => `\n  ${keyOf(metadata)}: ${step}`);
  });
  if (steps.length === 0) return undefined;
  return (
    `pods from before Holdfast ${OLDEST_RUNNING} are left, or are still being replaced. ` +
    `While the controller ${OLDEST_RUNNING} runs, do this in each App's folder:${steps.join('')}`
  );
}
