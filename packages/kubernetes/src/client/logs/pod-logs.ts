/**
 * Reads container logs through the API server. Following resumes from the last line after a restart or a broken
 * connection, and picks up new pods.
 */
import type { LogLine } from '@holdfast/client';
import { apiError, keyOf, RESOURCE_TYPES, type KubeClient, type Selector } from '@holdfast/kube';
import { Informer } from '@holdfast/kube/controllers';
import type { Pod } from '../../platform/observe/kinds.ts';
import { ContainerTail } from './container-tail.ts';
import { logPath, logSources, stampedLine, type LogSource, type StampedLine } from './log-source.ts';

/** Returns the containers of the selected pods, oldest pod first. */
export async function findLogSources(client: KubeClient, selector: Selector): Promise<LogSource[]> {
  const { items } = await client.list<Pod>(RESOURCE_TYPES.Pod, selector);
  const age = ({ metadata }: Pod): string => `${metadata.creationTimestamp ?? ''} ${metadata.name}`;
  return items.toSorted((a, b) => (age(a) < age(b) ? -1 : 1)).flatMap(logSources);
}

/** Returns the last lines of a container, or none if it is gone or has not started. */
export async function lastLogLines(client: KubeClient, source: LogSource, count: number): Promise<LogLine[]> {
  return (await lastStampedLines(client, source, count)).map(({ text }) => ({ id: source.id, text }));
}

export async function lastStampedLines(
  client: KubeClient,
  source: LogSource,
  count: number,
): Promise<StampedLine[]> {
  if (!source.started || count === 0) return [];
  const { status, body } = await client.raw(
    'GET',
    logPath(source, { tailLines: String(count), timestamps: 'true' }),
  );
  // The container may have gone since its pod was listed.
  if (status === 404 || status === 400) return [];
  if (status >= 300) throw apiError(`read the output of ${source.id}`, status, body);
  const text = body.toString();
  const found = (text.endsWith('\n') ? text.slice(0, -1) : text).split('\n');
  return text === '' ? [] : found.map(stampedLine);
}

export interface PodLogOptions {
  readonly selector: Selector;
  readonly wants: (source: LogSource) => boolean;
  /** How many existing lines to start with. */
  readonly count: number;
  /** By source id, the timestamp of the last line that has been read already. */
  readonly after?: ReadonlyMap<string, string>;
  readonly onLine: (line: LogLine) => void;
  readonly onError: (error: unknown) => void;
  readonly signal: AbortSignal;
}

/** Calls `onLine` for each line until the signal is aborted. */
export async function followPodLogs(client: KubeClient, following: PodLogOptions): Promise<void> {
  const { selector, wants, count, onLine, onError, signal } = following;
  const informer = new Informer<Pod>(client, {
    ...selector,
    type: RESOURCE_TYPES.Pod,
    random: Math.random,
    onError,
  });
  const tails = new Map<string, Promise<void>>();
  const begin = (pod: Pod, tailLines: number | undefined): void => {
    for (const source of logSources(pod).filter(wants)) {
      const key = `${pod.metadata.uid ?? ''}/${source.container}`;
      if (tails.has(key) || !source.started) continue;
      const find = (): LogSource | undefined => sourceIn(informer.get(keyOf(pod.metadata)), source, pod);
      const after = tailLines === undefined ? undefined : following.after?.get(source.id);
      const tail = new ContainerTail(client, { find, tailLines, after, onLine, onError });
      tails.set(key, tail.follow(signal));
    }
  };
  const ended = informer.start(signal);
  try {
    await informer.synced;
    for (const pod of informer.all()) begin(pod, count);
    informer.onChange((_, pod) => {
      if (pod !== undefined) begin(pod, undefined);
    });
    await ended;
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  await Promise.all(tails.values());
}

/** Returns the container's current state, unless its pod is gone or was replaced by one of the same name. */
function sourceIn(pod: Pod | undefined, source: LogSource, before: Pod): LogSource | undefined {
  if (pod === undefined || pod.metadata.uid !== before.metadata.uid) return undefined;
  return logSources(pod).find(({ container }) => container === source.container);
}
