/**
 * An informer: a copy of all objects of one type, kept current by list and watch. When a watch ends, it resumes from
 * the last resource version, lists again if that version has expired, and resyncs periodically in case an event was
 * lost. It never shows an older state after a newer one.
 */
import { OperationError, restartDelay, type Backoff } from '@holdfast/base';
import { lines } from '@holdfast/base/files';
import type { KubeClient } from '../kube-client.ts';
import { isThrottled, KubeApiError, KubeUnreachable, parseObject, type KubeStatus } from '../kube-error.ts';
import { keyOf, type KubeObject, type ResourceType } from '../kube-object.ts';
import { asSelected, selectionPath, type Selector } from '../list.ts';
import { pause } from '../pause.ts';
import { ObjectStore, type ChangeListener } from './object-store.ts';

/** All times are in ms. */
export interface InformerTiming {
  /** The server closes a watch after a random time between half of this and this. */
  readonly watchLife: number;
  /** A watch is abandoned after this long without any event. Bookmarks normally arrive every minute. */
  readonly silence: number;
  /** The interval between full lists. A list that is due waits until the current watch ends. */
  readonly resync: number;
  /** The backoff between attempts that deliver no event. */
  readonly delays: Backoff;
}

interface WatchEvent<T extends KubeObject> {
  /** A BOOKMARK's object only carries the resource version up to which all events have been sent. */
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';
  readonly object: T;
}

interface WatchOptions extends Selector {
  /** The watch starts after this version of the collection. */
  readonly resourceVersion: string;
  /** The server ends the watch after this many seconds. */
  readonly timeoutSeconds: number;
  readonly signal: AbortSignal;
  /** Called when the server has accepted the watch. */
  readonly onOpen?: () => void;
}

export const INFORMER_TIMING: InformerTiming = {
  watchLife: 300_000,
  silence: 150_000,
  resync: 600_000,
  delays: { first: 100, most: 10_000 },
};

export interface InformerOptions extends Selector {
  readonly type: ResourceType;
  /** Returns a number from 0 to 1, for jitter. */
  readonly random: () => number;
  /** Receives errors, including those that listeners throw. The informer retries by itself. */
  readonly onError: (error: unknown) => void;
  readonly pace?: Partial<InformerTiming>;
}

export class Informer<T extends KubeObject> {
  readonly #client: KubeClient;
  readonly #options: InformerOptions;
  readonly #timing: InformerTiming;
  readonly #store: ObjectStore<T>;
  readonly #synced = Promise.withResolvers<void>();
  #hasSynced = false;
  /** The resource version to resume from, or undefined if a list is needed. */
  #version: string | undefined;
  #listedAt = 0;
  /** Whether the current watch has delivered an event. */
  #hasDelivered = false;
  #problem: unknown;

  constructor(client: KubeClient, options: InformerOptions) {
    this.#client = client;
    this.#options = options;
    this.#timing = { ...INFORMER_TIMING, ...options.pace };
    this.#store = new ObjectStore<T>(options.onError);
    this.#synced.promise.catch(() => undefined); // This avoids an unhandled rejection when the informer is stopped before any caller waits.
  }

  /**
   * Resolves after the first complete list has been delivered to all listeners. Rejects if the informer is stopped
   * before that.
   */
  get synced(): Promise<void> {
    return this.#synced.promise;
  }

  get hasSynced(): boolean {
    return this.#hasSynced;
  }

  /** The error that currently keeps it from being up to date, if any. */
  get problem(): unknown {
    return this.#problem;
  }

  /** Returns an object by `namespace/name`, or by `name` if it is cluster-scoped. */
  get(key: string): T | undefined {
    return this.#store.get(key);
  }

  all(): T[] {
    return this.#store.all();
  }

  /** Returns the objects by key, without copying them. Later changes do not affect the result. */
  snapshot(): ReadonlyMap<string, T> {
    return this.#store.snapshot();
  }

  /**
   * Calls `listener` for every later change, with undefined for a deleted object. Returns a function that unsubscribes.
   */
  onChange(listener: ChangeListener<T>): () => void {
    return this.#store.onChange(listener);
  }

  /** Runs until the signal is aborted. It never rejects. */
  async start(signal: AbortSignal): Promise<void> {
    let failures = 0;
    while (!signal.aborted) {
      const problem = await this.#listAndWatch(signal);
      if (signal.aborted) break;
      failures = this.#hasDelivered ? 0 : failures;
      if (problem !== undefined || !this.#hasDelivered) failures += 1;
      if (problem !== undefined) this.#fail(problem);
      await pause(this.#delay(failures), signal).catch(() => undefined);
    }
    this.#synced.reject(signal.reason);
  }

  /** Runs one watch, after a list if one is due, and returns the error that ended it. */
  async #listAndWatch(signal: AbortSignal): Promise<unknown> {
    this.#hasDelivered = false;
    try {
      const isResyncDue = performance.now() - this.#listedAt >= this.#timing.resync;
      if (this.#version === undefined || isResyncDue) await this.#list(signal);
      await this.#watch(this.#version ?? '', signal);
      return undefined;
    } catch (error) {
      // After a rejection or a malformed event, a watch from the same version would fail again.
      if (!(error instanceof KubeUnreachable) && !isThrottled(error)) this.#version = undefined;
      return error;
    }
  }

  async #list(signal: AbortSignal): Promise<void> {
    const { items, resourceVersion } = await this.#client.list<T>(this.#options.type, this.#options, signal);
    this.#version = resourceVersion;
    this.#listedAt = performance.now();
    this.#noteContact();
    this.#store.replaceAll(items);
    this.#hasSynced = true;
    this.#synced.resolve();
  }

  async #watch(resourceVersion: string, signal: AbortSignal): Promise<void> {
    const { watchLife, silence } = this.#timing;
    const { type, random, namespace, labelSelector, fieldSelector, appliedBy, compact } = this.#options;
    const timeoutSeconds = Math.max(1, Math.round((watchLife * (1 + random())) / 2_000));
    const selector = { namespace, labelSelector, fieldSelector, appliedBy, compact };
    const end = new AbortController();
    const onAbort = (): void => end.abort(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    const silent = new KubeUnreachable(
      `The watch of ${type.plural} was silent for ${String(silence / 1000)} s`,
    );
    const timer = setTimeout(() => end.abort(silent), silence);
    try {
      const onOpen = (): void => this.#noteContact();
      const options = { ...selector, resourceVersion, timeoutSeconds, signal: end.signal, onOpen };
      for await (const event of watch<T>(this.#client, type, options)) {
        timer.refresh();
        this.#take(event);
      }
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', onAbort);
    }
  }

  #take({ type, object }: WatchEvent<T>): void {
    this.#hasDelivered = true;
    this.#noteContact();
    this.#version = object.metadata.resourceVersion ?? this.#version;
    if (type === 'BOOKMARK') return;
    if (type === 'DELETED') this.#store.delete(keyOf(object.metadata));
    else this.#store.set(object);
  }

  #noteContact(): void {
    this.#problem = undefined;
  }

  #fail(problem: unknown): void {
    this.#problem = problem;
    this.#options.onError(problem);
  }

  /** There is no delay after a productive watch. Otherwise it backs off exponentially, with jitter. */
  #delay(failures: number): number {
    return restartDelay(failures, this.#timing.delays) * (0.5 + this.#options.random() / 2);
  }
}

/**
 * A watch, which delivers one JSON event on each line until the server ends it
 * (https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes).
 * Yields events until the server ends the watch.
 * @throws KubeApiError; after a 410, list again
 */
async function* watch<T extends KubeObject>(
  client: KubeClient,
  type: ResourceType,
  options: WatchOptions,
): AsyncGenerator<WatchEvent<T>, void> {
  const path = selectionPath(type, options, {
    watch: 'true',
    allowWatchBookmarks: 'true',
    resourceVersion: options.resourceVersion,
    timeoutSeconds: String(options.timeoutSeconds),
  });
  for await (const line of lines(client.stream(path, options.signal, options.onOpen)))
    if (line !== '') yield readEvent<T>(type, line, options);
}

function readEvent<T extends KubeObject>(
  type: ResourceType,
  line: string,
  selector: Selector,
): WatchEvent<T> {
  const event = parseObject(line) as { type?: string; object?: T & KubeStatus } | undefined;
  switch (event?.type) {
    case 'ADDED':
    case 'MODIFIED':
    case 'DELETED':
    case 'BOOKMARK':
      if (event.object?.metadata === undefined) break;
      return { type: event.type, object: asSelected<T>(event.object, selector) };
    case 'ERROR':
      throw new KubeApiError(`watch ${type.plural}`, event.object?.code ?? 500, event.object ?? {});
    case undefined:
    default:
  }
  throw new OperationError(`Cannot watch ${type.plural}: the API server sent an invalid event`);
}
