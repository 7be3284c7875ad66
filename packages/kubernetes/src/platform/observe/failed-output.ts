/**
 * Completes the output of failed containers. The kubelet keeps only its last 80 lines or 2 KiB in the pod's status, which for many
 * programs is the end of a stack trace without the error.
 */
import { sleep } from '@holdfast/base';
import { excerpt } from '@holdfast/base/text';
import { objectPath, RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { JOB_LABEL } from '../jobs/observe-jobs.ts';
import type { ContainerStatus, Pod } from './kinds.ts';

const READ = { tailLines: '2000', limitBytes: '1000000' };
/** A reconciliation waits this many ms for a log, once for each exit. */
const WAIT_MS = 2_000;
/** A busy kubelet may take longer. A later reconciliation then shows its response. */
const READ_TIMEOUT_MS = 60_000;

export class FailedOutput {
  /** The excerpts, by pod UID, container and time of the exit. */
  #known = new Map<string, { message: string }>();
  readonly #waitMs: number;

  constructor(waitMs = WAIT_MS) {
    this.#waitMs = waitMs;
  }

  /** Returns the pods whose termination message was cut, with an excerpt of the whole output in its place. */
  async completed(client: KubeClient, pods: readonly Pod[]): Promise<Pod[]> {
    const before = this.#known;
    this.#known = new Map();
    const complete = async (pod: Pod, container: ContainerStatus): Promise<ContainerStatus> => {
      const cut = cutExit(pod, container);
      if (cut === undefined) return container;
      const key = `${pod.metadata.uid}/${container.name}/${cut.end.finishedAt}`;
      const known = before.get(key) ?? { message: excerpt(cut.end.message ?? '') };
      this.#known.set(key, known);
      if (!before.has(key)) {
        const read = new AbortController();
        void readLog(client, pod, container).then((log) => {
          if (log !== undefined) known.message = excerpt(log);
          read.abort();
        });
        await sleep(this.#waitMs, read.signal);
      }
      return { ...container, [cut.field]: { terminated: { ...cut.end, ...known } } };
    };
    const failed = pods.filter((pod) => pod.status?.containerStatuses?.some((one) => cutExit(pod, one)));
    return Promise.all(
      failed.map(async (pod) => {
        const containerStatuses = await Promise.all(
          (pod.status?.containerStatuses ?? []).map((one) => complete(pod, one)),
        );
        return { ...pod, status: { ...pod.status, containerStatuses } };
      }),
    );
  }
}

interface CutExit {
  readonly field: 'state' | 'lastState';
  readonly end: NonNullable<NonNullable<ContainerStatus['state']>['terminated']>;
}

function cutExit(pod: Pod, container: ContainerStatus): CutExit | undefined {
  const field = container.state?.terminated === undefined ? 'lastState' : 'state';
  const end = container[field]?.terminated;
  return end !== undefined && isCut(end.message) && isFailing(pod, container) ? { field, end } : undefined;
}

/** Holdfast's own programs print their error last. */
function isCut(message = ''): boolean {
  const isFull = Buffer.byteLength(message) > 2_000 || message.split('\n').length >= 80;
  return isFull && !message.includes('\nholdfast: ');
}

/** An instance's first crash is left alone, because its users are waiting for this reconciliation. */
function isFailing({ metadata }: Pod, { ready, restartCount }: ContainerStatus): boolean {
  const isOfJob = metadata.labels?.[JOB_LABEL] !== undefined;
  return !ready && metadata.deletionTimestamp === undefined && (restartCount > 0 || isOfJob);
}

/** The kubelet serves the last exit's log as the current one until the container runs again. */
async function readLog(
  client: KubeClient,
  pod: Pod,
  { name, state }: ContainerStatus,
): Promise<string | undefined> {
  const query = new URLSearchParams({
    ...READ,
    container: name,
    previous: String(state?.running !== undefined),
  });
  const path = `${objectPath(RESOURCE_TYPES.Pod, pod.metadata, 'log')}?${query.toString()}`;
  const response = await client
    .raw('GET', path, { signal: AbortSignal.timeout(READ_TIMEOUT_MS) })
    .catch(() => undefined);
  const log = response?.status === 200 ? response.body.toString() : '';
  // The kubelet responds with 200 and this text if the container has just been removed.
  return log === '' || log.startsWith('unable to retrieve container logs') ? undefined : log;
}
