/**
 * Stands in for the kubelets of a cluster that is too large to run here. Kubernetes' own controllers and scheduler
 * create and place the pods. This reports them as running, and Jobs as succeeded, without starting a container.
 */
import type { Server } from 'node:http';
import { RESOURCE_TYPES, type KubeClient, type KubeObject, type ObjectRef } from '@holdfast/kube';
import { Informer, KeyedQueue } from '@holdfast/kube/controllers';
import type { Pod } from '@holdfast/kubernetes/drills';
import type { ConfigMap } from '@holdfast/kubernetes/testing';
import { serveAs } from './stand-in-pods.ts';

const NODES = ['node1', 'node2'];
const CAPACITY = { cpu: '1000', memory: '4000Gi', pods: '2000', 'ephemeral-storage': '10Ti' };
const HEARTBEAT_MS = 10_000;
/** The termination message of a migration Job that leaves nothing for the contract phase. */
const MIGRATED = JSON.stringify({ later: [], applied: 6, pending: 0 });

export class StandInNodes implements Disposable {
  readonly #client: KubeClient;
  readonly #network: string;
  readonly #end = new AbortController();
  readonly #pods: Informer<Pod>;
  readonly #maps: Informer<ConfigMap>;
  readonly #servers: Server[] = [];
  #addresses = 0;

  /** @param network the first two bytes of the pods' addresses, which must all be local ones */
  constructor(client: KubeClient, network: string, onError: (error: unknown) => void) {
    this.#client = client;
    this.#network = network;
    const { signal } = this.#end;
    const watching = { random: Math.random, onError };
    this.#pods = new Informer(client, { type: RESOURCE_TYPES.Pod, ...watching });
    this.#maps = new Informer(client, { type: RESOURCE_TYPES.ConfigMap, ...watching });
    const queue = new KeyedQueue({
      concurrency: 4,
      work: (key) => this.#follow(this.#pods.get(key)),
      onError: (_, error) => onError(error),
    });
    this.#pods.onChange((key) => queue.add(key));
    for (const running of [this.#pods, this.#maps]) void running.start(signal);
    void queue.run(signal);
    const timer = setInterval(() => void this.#heartbeat().catch(onError), HEARTBEAT_MS);
    signal.addEventListener('abort', () => clearInterval(timer));
  }

  /** Registers the nodes as ready. */
  async join(): Promise<void> {
    for (const name of NODES) {
      const labels = { 'kubernetes.io/hostname': name, 'kubernetes.io/os': 'linux' };
      await this.#client.create({ apiVersion: 'v1', kind: 'Node', metadata: { name, labels } });
    }
    await this.#heartbeat();
  }

  [Symbol.dispose](): void {
    this.#end.abort();
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  async #heartbeat(): Promise<void> {
    const conditions = [{ type: 'Ready', status: 'True', lastHeartbeatTime: new Date().toISOString() }];
    for (const name of NODES)
      await this.#report('Node', { name }, { capacity: CAPACITY, allocatable: CAPACITY, conditions });
  }

  async #follow(pod: Pod | undefined): Promise<void> {
    if (pod?.spec.nodeName === undefined) return;
    const { metadata } = pod;
    if (metadata.deletionTimestamp !== undefined)
      return this.#client.remove(RESOURCE_TYPES.Pod, metadata, { gracePeriodSeconds: 0 });
    if (pod.status?.phase !== 'Pending') return;
    this.#addresses += 1;
    const podIP = `${this.#network}.${1 + Math.floor(this.#addresses / 250)}.${1 + (this.#addresses % 250)}`;
    const near = <T extends KubeObject>(all: Informer<T>): T[] =>
      all.all().filter((one) => one.metadata.namespace === metadata.namespace);
    const server = await serveAs(pod, podIP, () => ({ pods: near(this.#pods), maps: near(this.#maps) }));
    if (server !== undefined) this.#servers.push(server);
    await this.#report('Pod', metadata, { ...statusOf(pod), podIP, podIPs: [{ ip: podIP }] });
  }

  async #report(kind: 'Node' | 'Pod', ref: ObjectRef, status: object): Promise<void> {
    await this.#client.mergePatch(RESOURCE_TYPES[kind], ref, { status }, { subresource: 'status' });
  }
}

function statusOf({ metadata, spec }: Pod): object {
  const now = new Date().toISOString();
  const isJob = metadata.ownerReferences?.[0]?.kind === 'Job';
  const state = isJob
    ? { terminated: { exitCode: 0, message: MIGRATED, startedAt: now, finishedAt: now } }
    : { running: { startedAt: now } };
  const about = { imageID: '', ready: !isJob, started: !isJob, restartCount: 0, state };
  const reached = ['PodScheduled', 'Initialized', ...(isJob ? [] : ['ContainersReady', 'Ready'])];
  return {
    phase: isJob ? 'Succeeded' : 'Running',
    startTime: now,
    conditions: reached.map((type) => ({ type, status: 'True', lastTransitionTime: now })),
    containerStatuses: spec.containers?.map(({ name, image }) => ({ name, image, ...about })),
  };
}
