/** Retries migrations by deleting their Job. The controller creates a new Job if they are still due. */
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { isConditionTrue, type Job, type Pod } from '../platform/observe/kinds.ts';
import { startProblem } from '../platform/observe/observe-migrations.ts';
import type { AppRef } from './app-access.ts';
import { appSelector } from './app-pods.ts';
import { readRefusal } from '../platform/read-refusal.ts';

/**
 * Deletes only the Jobs that have failed or cannot start. This never skips a contract: the controller has recorded that
 * it has begun, and other files wait until its new Job has finished.
 * @returns how many Jobs were deleted
 */
export async function retryMigrations(
  client: KubeClient,
  { namespace, name }: AppRef,
  now: number,
): Promise<number> {
  const own = appSelector({ namespace, name }, 'migrations');
  const { items: jobs } = await client.list<Job>(RESOURCE_TYPES.Job, own);
  const { items: pods } = await client.list<Pod>(RESOURCE_TYPES.Pod, own);
  const explained = await Promise.all(jobs.map((job) => readRefusal(client, job, pods)));
  const stuck = explained.filter(
    (job) => isConditionTrue(job, 'Failed') || startProblem(job, { pods, now }) !== undefined,
  );
  for (const { metadata } of stuck)
    await client.remove(RESOURCE_TYPES.Job, { namespace, name: metadata.name }, { uid: metadata.uid ?? '' });
  return stuck.length;
}
