/** Records the most pods and revisions that each service of a namespace has had at once, including pods that are stopping. */
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { Informer } from '@holdfast/kube/controllers';
import { SERVICE_LABEL, type Pod } from '@holdfast/kubernetes/drills';
import { ANNOTATIONS } from '@holdfast/kubernetes/testing';

export interface OverlapWatch extends Disposable {
  readonly most: Readonly<Record<string, { readonly pods: number; readonly revisions: number }>>;
}

export async function watchOverlap(client: KubeClient, namespace: string): Promise<OverlapWatch> {
  const options = { type: RESOURCE_TYPES.Pod, namespace, random: Math.random, onError: () => undefined };
  const informer = new Informer<Pod>(client, options);
  const end = new AbortController();
  const most: Record<string, { pods: number; revisions: number }> = {};
  informer.onChange(() => {
    const live = informer
      .all()
      .filter(({ status }) => !['Succeeded', 'Failed'].includes(status?.phase ?? ''));
    for (const [service = '', pods] of Map.groupBy(
      live,
      ({ metadata }) => metadata.labels?.[SERVICE_LABEL],
    )) {
      const revisions = new Set(pods.map(({ metadata }) => metadata.annotations?.[ANNOTATIONS.template]));
      most[service] = {
        pods: Math.max(pods.length, most[service]?.pods ?? 0),
        revisions: Math.max(revisions.size, most[service]?.revisions ?? 0),
      };
    }
  });
  void informer.start(end.signal);
  await informer.synced;
  return { most, [Symbol.dispose]: () => end.abort() };
}
