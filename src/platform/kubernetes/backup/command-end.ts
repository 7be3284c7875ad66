/** Notes when `migrations.run` last ended, for the backup pod. A restore needs that after the Job, or the cluster, is gone. */
import type { App } from '../../../app/model.ts';
import { NOT_ENDED } from '../../../backup/archive/application-state.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import { RESOURCE_TYPES } from '../../../kube/kube-object.ts';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { MIGRATED_KEY } from '../objects/backup-objects.ts';
import { migrationCommand } from '../objects/command-job.ts';
import { namesOf } from '../objects/names.ts';
import { conditionOf, time, type ConfigMap, type Job } from '../observe/kinds.ts';

export async function noteCommandEnd(
  client: KubeClient,
  view: ClusterView,
  ref: AppRef,
  app: App | undefined,
): Promise<void> {
  if (app?.backup === undefined || migrationCommand(app) === undefined) return;
  const map = view.get<ConfigMap>('ConfigMap', { ...ref, name: namesOf(ref.name).backup });
  const ends = view
    .of<Job>('Job', ref)
    .filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'migrations')
    .map(endOf);
  const text = String(Math.max(...ends));
  if (map === undefined || ends.length === 0 || map.data?.[MIGRATED_KEY] === text) return;
  await client.mergePatch(RESOURCE_TYPES.ConfigMap, map.metadata, { data: { [MIGRATED_KEY]: text } });
}

function endOf(job: Job): number {
  const ended = [conditionOf(job, 'Complete'), conditionOf(job, 'Failed')].find(
    (one) => one?.status === 'True',
  );
  return time(ended?.lastTransitionTime) ?? NOT_ENDED;
}
