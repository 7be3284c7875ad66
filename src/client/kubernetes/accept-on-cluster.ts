/** Accepts the data of a single server on a cluster as it is. */
import type { DataStamp } from '../../database/data-stamp.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { RESOURCE_TYPES } from '../../kube/kube-object.ts';
import type { AppRef } from '../../platform/kubernetes/cluster-view.ts';
import { RECORD_KEY } from '../../platform/kubernetes/objects/database-objects.ts';
import { ANNOTATIONS, APP_LABEL, namesOf } from '../../platform/kubernetes/objects/names.ts';
import type { Job } from '../../platform/kubernetes/observe/kinds.ts';

export async function acceptOnCluster(
  client: KubeClient,
  { namespace, name }: AppRef,
  { record, pod }: { readonly record: DataStamp; readonly pod: string },
): Promise<void> {
  // The Jobs record what was applied to the former data. The controller recreates them once the database is ready.
  const labelSelector = `${APP_LABEL}=${name},app.kubernetes.io/name=migrations`;
  for (const { metadata } of (await client.list<Job>(RESOURCE_TYPES.Job, { namespace, labelSelector })).items)
    await client.remove(RESOURCE_TYPES.Job, { namespace, name: metadata.name }, { uid: metadata.uid ?? '' });
  const data = { [RECORD_KEY]: JSON.stringify(record) };
  await client.mergePatch(RESOURCE_TYPES.ConfigMap, { namespace, name: namesOf(name).record }, { data });
  // The kubelet refreshes a pod's mounts when the pod changes. For a user who may not patch pods, that takes about a
  // minute instead.
  const metadata = { annotations: { [ANNOTATIONS.record]: record.history } };
  await client.mergePatch(RESOURCE_TYPES.Pod, { namespace, name: pod }, { metadata }).catch(() => undefined);
}
