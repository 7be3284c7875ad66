/** Replaces the record of a database on a cluster, on the user's behalf. */
import type { DataStamp } from '../../../database/data-stamp.ts';
import type { KubeClient } from '../api/kube-client.ts';
import { RESOURCE_TYPES } from '../api/kube-object.ts';
import type { AppRef } from '../cluster-view.ts';
import { RECORD_KEY } from '../objects/database-objects.ts';
import { ANNOTATIONS, namesOf } from '../objects/names.ts';

export async function replaceRecord(
  client: KubeClient,
  { namespace, name }: AppRef,
  { record, pod }: { readonly record: DataStamp; readonly pod: string },
): Promise<void> {
  const data = { [RECORD_KEY]: JSON.stringify(record) };
  await client.mergePatch(RESOURCE_TYPES.ConfigMap, { namespace, name: namesOf(name).record }, { data });
  // The kubelet refreshes the mounts of a pod that changes. For a user who may not patch pods it does so within about a minute.
  const metadata = { annotations: { [ANNOTATIONS.record]: record.history } };
  await client.mergePatch(RESOURCE_TYPES.Pod, { namespace, name: pod }, { metadata }).catch(() => undefined);
}
