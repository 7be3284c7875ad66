/**
 * Withdraws the pods of silent nodes, all at once and beside the reconciliations. Those write one object after the other, and may be
 * waiting for a part of the control plane that the node has taken with it.
 */
import { messageOf } from '@holdfast/base';
import {
  isConflict,
  isNotFound,
  keyOf,
  RESOURCE_TYPES,
  unlessForbidden,
  type EndpointSlice,
  type KubeObject,
} from '@holdfast/kube';
import type { Pod } from '../observe/kinds.ts';
import type { NodeWatchContext } from './node-watch.ts';
import {
  isWithdrawn,
  podsToWithdraw,
  readyOnlyServices,
  sliceWithdrawal,
  withdrawal,
} from './withdrawals.ts';

/** A request is repeated after this many ms. The first may still succeed, and its precondition then voids the second. */
const REPEAT_AFTER = 1_500;
/** A DNS server on a dead node would swallow its share of every service's lookups. */
const DNS_PODS = { namespace: 'kube-system', labelSelector: 'k8s-app=kube-dns' };
const DNS_SERVICE = keyOf({ namespace: DNS_PODS.namespace, name: 'kube-dns' });
/** After this many ms of silence, Kubernetes has a controller manager again, and has withdrawn the node's other pods itself. */
const UNTIL_NOTICED = 60_000;

export interface WithdrawerContext extends NodeWatchContext {
  /** Returns the Services of all Apps. */
  readonly services: () => readonly KubeObject[];
}

export class PodWithdrawer {
  readonly #context: WithdrawerContext;
  readonly #signal: AbortSignal;
  /** When each request was last sent. */
  readonly #sentAt = new Map<string, number>();
  #dnsPods: readonly Pod[] = [];

  /** @param signal ends its requests */
  constructor(context: WithdrawerContext, signal: AbortSignal) {
    this.#context = context;
    this.#signal = signal;
  }

  /** @param silent for how many ms each node has not answered */
  withdrawFrom(silent: ReadonlyMap<string, number>): void {
    const { client, pods } = this.#context;
    const isRecent = silent.values().some((ms) => ms < UNTIL_NOTICED);
    if (!isRecent) this.#dnsPods = [];
    if (silent.size === 0) return this.#sentAt.clear();
    const all = [...pods(), ...this.#dnsPods];
    const options = { subresource: 'status', signal: this.#signal };
    for (const pod of podsToWithdraw(all, silent))
      this.#send(versionOf(pod), () =>
        client.mergePatch(RESOURCE_TYPES.Pod, pod.metadata, withdrawal(pod, Date.now()), options),
      );
    if (!isRecent) return;
    this.#send('dns', async () => {
      // A controller for one namespace may not see them.
      const found = await client.list<Pod>(RESOURCE_TYPES.Pod, DNS_PODS, this.#signal).catch(unlessForbidden);
      this.#dnsPods = found?.items ?? [];
    });
    const withdrawn = all.filter((pod) => silent.has(pod.spec.nodeName ?? '') && isWithdrawn(pod));
    for (const [namespace, own] of Map.groupBy(withdrawn, ({ metadata }) => metadata.namespace))
      this.#send(`slices of ${namespace}`, () => this.#correctSlices(namespace, own));
  }

  async #correctSlices(namespace: string | undefined, withdrawn: readonly Pod[]): Promise<void> {
    const { client, services } = this.#context;
    const signal = this.#signal;
    const { items } = await client.list<EndpointSlice>(RESOURCE_TYPES.EndpointSlice, { namespace }, signal);
    const known = new Set([DNS_SERVICE, ...readyOnlyServices(services())]);
    for (const slice of items) {
      const patch = sliceWithdrawal(slice, known, withdrawn);
      if (patch !== undefined)
        this.#send(versionOf(slice), () =>
          client.mergePatch(RESOURCE_TYPES.EndpointSlice, slice.metadata, patch, { signal }),
        );
    }
  }

  #send(key: string, request: () => Promise<unknown>): void {
    if (performance.now() - (this.#sentAt.get(key) ?? -Infinity) < REPEAT_AFTER) return;
    this.#sentAt.set(key, performance.now());
    request().catch((error: unknown) => {
      if (!this.#signal.aborted && !isConflict(error) && !isNotFound(error))
        this.#context.log(messageOf(error), 'warn');
    });
  }
}

function versionOf({ metadata }: KubeObject): string {
  return `${metadata.uid} ${metadata.resourceVersion}`;
}
