/** Asks why a Job has no pod. */
import { RESOURCE_TYPES, unlessForbidden, type KubeClient } from '@holdfast/kube';
import type { Job, Pod } from './observe/kinds.ts';
import { FAILED_CREATE, withRefusal, type RefusalEvent } from './observe/pod-refusal.ts';

/** See `withRefusal`. */
export async function readRefusal(client: KubeClient, job: Job, pods: readonly Pod[]): Promise<Job> {
  const query = { namespace: job.metadata.namespace, fieldSelector: FAILED_CREATE };
  const events = await client.list<RefusalEvent>(RESOURCE_TYPES.Event, query).catch(unlessForbidden);
  return withRefusal(job, events?.items ?? [], pods);
}
