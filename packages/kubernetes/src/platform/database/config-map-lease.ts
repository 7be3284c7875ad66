/**
 * Stores the lease of a replicated database in a ConfigMap, together with each member's address, since a pod gets a new
 * address at every start. If two members write from the same version, the API server rejects one of them.
 */
import { abortable, OperationError, sleepOrThrow } from '@holdfast/base';
import { isConflict, keyOf, KubeUnreachable, RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import {
  NO_LEASE,
  parseLease,
  type DatabaseLease,
  type LeaseChange,
  type LeaseStore,
} from '@holdfast/mariadb-ha/cluster';
import { randomUUID } from 'node:crypto';
import type { ConfigMap } from '../observe/kinds.ts';

/** The ConfigMap's keys. `writer` distinguishes two writes with the same content. */
const LEASE = 'lease';
const WRITER = 'writer';
const ADDRESS = 'address.';

/** The polling interval when the watch reports nothing, in ms. */
const POLL_INTERVAL_MS = 1_000;
const RETRY_DELAY_MS = 50;

/** A copy that a watch keeps up to date. */
export interface WatchedMap {
  readonly synced: Promise<void>;
  get(key: string): ConfigMap | undefined;
  onChange(listener: () => void): () => void;
}

export interface ConfigMapLeaseOptions {
  readonly client: Pick<KubeClient, 'list' | 'mergePatch'>;
  /** Without a watch, every read is a request. */
  readonly watched?: WatchedMap;
  readonly namespace: string;
  readonly name: string;
}

/** The data that a running member publishes about itself. */
export interface MemberAnnouncement {
  readonly id: string;
  readonly address: string;
}

export class ConfigMapLease implements LeaseStore {
  readonly #deps: ConfigMapLeaseOptions;
  /** The last version that this process wrote or fetched, which the watch may not have delivered yet. */
  #latest: ConfigMap | undefined;
  /** The highest lease version that this process has read or written. */
  #version = 0;
  readonly #published = new Map<string, string>();

  constructor(deps: ConfigMapLeaseOptions) {
    this.#deps = deps;
    deps.watched?.onChange(() => (this.#latest = undefined));
  }

  /** Returns the last published address of a member's pod. */
  addressOf(id: string): string | undefined {
    const key = ADDRESS + id;
    const watched = this.#watched()?.data?.[key];
    if (watched !== undefined) this.#published.set(key, watched);
    return this.#published.get(key);
  }

  /** Publishes this member's address, and publishes it again whenever it goes missing. */
  async announce({ id, address }: MemberAnnouncement, signal: AbortSignal): Promise<void> {
    const key = ADDRESS + id;
    while (!signal.aborted) {
      const isPublished = this.#watched()?.data?.[key] === address;
      // If the API server is unreachable, the next iteration retries.
      if (!isPublished) await this.#patch({ data: { [key]: address } }, signal).catch(() => undefined);
      await this.untilChanged(signal);
    }
  }

  async read(signal: AbortSignal): Promise<DatabaseLease> {
    const { watched } = this.#deps;
    if (watched === undefined) return leaseIn(await this.#fetch(signal));
    await abortable(watched.synced, signal);
    const lease = leaseIn(this.#newest());
    // An older version may only mean that the watch is lagging, so it is confirmed with a request.
    const isOlder = lease.version < this.#version;
    const confirmed = isOlder ? leaseIn(await this.#fetch(signal)) : lease;
    this.#version = Math.max(this.#version, confirmed.version);
    return confirmed;
  }

  async change(
    before: DatabaseLease,
    change: LeaseChange,
    signal: AbortSignal,
  ): Promise<{ isDone: boolean; lease: DatabaseLease }> {
    const next: DatabaseLease = { ...before, version: before.version + 1, ...change };
    const data = { [LEASE]: JSON.stringify(next), [WRITER]: randomUUID() };
    let map = this.#newest();
    if (map === undefined || leaseIn(map).version !== before.version) map = await this.#fetch(signal);
    for (;;) {
      const lease = leaseIn(map);
      // The previous write may have succeeded even though its response was lost.
      if (map?.data?.[WRITER] === data[WRITER]) return { isDone: true, lease };
      if (lease.version !== before.version) return { isDone: false, lease };
      if (await this.#write(map, data, signal)) {
        this.#version = next.version;
        return { isDone: true, lease: next };
      }
      map = await this.#fetchWithRetry(signal);
    }
  }

  /** Returns false unless the write is known to have succeeded: another writer was faster, or no response arrived. */
  async #write(
    before: ConfigMap | undefined,
    data: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { resourceVersion } = before?.metadata ?? {};
    try {
      this.#latest = await this.#patch({ metadata: { resourceVersion }, data }, signal);
      return true;
    } catch (error) {
      if (isConflict(error) || error instanceof KubeUnreachable) return false;
      throw error;
    }
  }

  async untilChanged(signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const forget = this.#deps.watched?.onChange(resolve);
    const timer = setTimeout(resolve, POLL_INTERVAL_MS);
    const onAbort = (): void => resolve();
    signal.addEventListener('abort', onAbort);
    await promise;
    signal.removeEventListener('abort', onAbort);
    clearTimeout(timer);
    forget?.();
  }

  #newest(): ConfigMap | undefined {
    return this.#latest ?? this.#watched();
  }

  #watched(): ConfigMap | undefined {
    const { watched, namespace, name } = this.#deps;
    return watched?.get(keyOf({ namespace, name }));
  }

  async #fetch(signal: AbortSignal): Promise<ConfigMap | undefined> {
    const { client, namespace, name } = this.#deps;
    const selector = { namespace, fieldSelector: `metadata.name=${name}` };
    const { items } = await client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, selector, signal);
    [this.#latest] = items;
    return this.#latest;
  }

  async #fetchWithRetry(signal: AbortSignal): Promise<ConfigMap | undefined> {
    for (;;) {
      signal.throwIfAborted();
      try {
        return await this.#fetch(signal);
      } catch (error) {
        if (!(error instanceof KubeUnreachable)) throw error;
        await sleepOrThrow(RETRY_DELAY_MS, signal);
      }
    }
  }

  #patch(patch: object, signal: AbortSignal): Promise<ConfigMap> {
    const { client, namespace, name } = this.#deps;
    return client.mergePatch<ConfigMap>(RESOURCE_TYPES.ConfigMap, { namespace, name }, patch, { signal });
  }
}

/** @throws OperationError when the ConfigMap is missing; only an empty ConfigMap means that there is no lease yet */
export function leaseIn(map: ConfigMap | undefined): DatabaseLease {
  if (map === undefined) throw new OperationError('the ConfigMap with the database lease is missing');
  const text = map.data?.[LEASE];
  return text === undefined ? NO_LEASE : parseLease(text);
}
