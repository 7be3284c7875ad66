/** Records when the pods of a namespace reach each stage of their start, to show where the time of a deploy goes. */
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { Informer } from '@holdfast/kube/controllers';
import { conditionOf, type Pod } from '@holdfast/kubernetes/drills';

export interface Timeline extends Disposable {
  /** Adds an event, and returns the seconds since the timeline began. */
  note(text: string): number;
  lines(): readonly string[];
}

/** The times are those at which the API server reports a stage. A kubelet can report it a second late. */
export async function startTimeline(client: KubeClient, namespace: string): Promise<Timeline> {
  const lines: string[] = [];
  const pods = new Informer<Pod>(client, {
    type: RESOURCE_TYPES.Pod,
    namespace,
    random: Math.random,
    onError: (error) => lines.push(`the pods cannot be watched: ${String(error)}`),
  });
  const stop = new AbortController();
  void pods.start(stop.signal);
  await pods.synced;
  const begun = performance.now();
  const note = (text: string): number => {
    const seconds = (performance.now() - begun) / 1000;
    lines.push(`${seconds.toFixed(2).padStart(7)} s  ${text}`);
    return seconds;
  };
  const seen = new Map(pods.all().map((pod) => [pod.metadata.name, stagesOf(pod)]));
  pods.onChange((_, pod) => {
    if (pod === undefined) return;
    const { name } = pod.metadata;
    const earlier = seen.get(name) ?? [];
    const reached = stagesOf(pod).filter((stage) => !earlier.includes(stage));
    seen.set(name, [...earlier, ...reached]);
    if (reached.length > 0) note(`${name}: ${reached.join(', ')}`);
  });
  return { note, lines: () => lines, [Symbol.dispose]: () => stop.abort() };
}

function stagesOf(pod: Pod): string[] {
  if (pod.metadata.deletionTimestamp !== undefined) return ['terminating'];
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  return [
    'created',
    ...(pod.spec.nodeName === undefined ? [] : ['scheduled']),
    ...[...initContainerStatuses, ...containerStatuses].flatMap(({ name, state }) => {
      if (state?.terminated !== undefined) return [`${name} exited`];
      return state?.running === undefined ? [] : [`${name} runs`];
    }),
    ...(conditionOf(pod, 'Ready')?.status === 'True' ? ['ready'] : []),
  ];
}
