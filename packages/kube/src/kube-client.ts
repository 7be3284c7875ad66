/**
 * A client for the few Kubernetes API verbs that Holdfast needs
 * (https://kubernetes.io/docs/reference/using-api/api-concepts/). Every write can carry the object's
 * `metadata.resourceVersion` and `uid` as a precondition, and fails with a conflict if they have changed. Objects are
 * returned without `managedFields`, unless a list or watch asks for them.
 */
import type { Duplex } from 'node:stream';
import type { KubeConnection } from './config/connection.ts';
import type { ExchangeRequest, RequestOptions } from './http/exchange.ts';
import type { ContainerCommand } from './http/exec.ts';
import type { ExecStreams } from './http/exec-stream.ts';
import type { PodPort } from './http/port-forward.ts';
import { isNotFound, KubeUnreachable, parseObject, apiError } from './kube-error.ts';
import {
  collectionPath,
  keyOf,
  objectPath,
  typeOf,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
} from './kube-object.ts';
import { readList, type KubeList, type Selector } from './list.ts';
import { withoutManagedFields } from './managed-fields.ts';
import { Transport, type RawResponse } from './http/transport.ts';

export interface KubeClientOptions {
  readonly userAgent: string;
  /** The field manager name for server-side apply. */
  readonly manager: string;
}

export interface WriteOptions {
  readonly signal?: AbortSignal | undefined;
  /** Validates the write without persisting it. */
  readonly dryRun?: boolean;
}

export interface PatchOptions extends WriteOptions {
  readonly subresource?: string;
}

export interface RemoveOptions {
  readonly signal?: AbortSignal | undefined;
  /** Preconditions. If the UID or the version differs, the result is a conflict. */
  readonly uid?: string;
  readonly resourceVersion?: string;
  /** The deletion policy for dependents. The default, Background, deletes them afterwards. */
  readonly propagation?: 'Background' | 'Foreground' | 'Orphan';
  readonly gracePeriodSeconds?: number;
}

/** The result of an eviction. `refused` means that a PodDisruptionBudget currently forbids it. */
export type Eviction = 'evicted' | 'gone' | 'refused';

/** The context for an error message. `attempt` completes "Cannot ...". */
interface Attempt {
  readonly attempt: string;
  readonly type: ResourceType;
}

interface Write<T> extends WriteOptions {
  readonly object: T;
  readonly method: string;
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly contentType?: string;
  readonly verb: string;
}

/** The latency of writes is the median of this many. */
const MEASURED_WRITES = 5;

export class KubeClient {
  /** The durations of the last writes, in ms. */
  #writeTimes: number[] = Array.from({ length: MEASURED_WRITES }, () => 0);
  readonly #transport: Transport;
  /** The field manager name. */
  readonly manager: string;
  readonly namespace: string;
  /** The API server's URL, for messages. */
  readonly server: string;

  constructor(connection: KubeConnection, { userAgent, manager }: KubeClientOptions) {
    this.#transport = new Transport(connection, userAgent);
    this.manager = manager;
    this.namespace = connection.namespace;
    this.server = connection.server;
  }

  /** How long the API server currently takes to store an object, in ms. */
  get writeLatency(): number {
    return this.#writeTimes.toSorted((a, b) => a - b)[Math.floor(MEASURED_WRITES / 2)] ?? 0;
  }

  /** @returns undefined if the object does not exist; an unknown type is an error */
  async get<T extends KubeObject>(
    type: ResourceType,
    ref: ObjectRef,
    signal?: AbortSignal,
  ): Promise<T | undefined> {
    const path = objectPath(type, ref);
    const response = await this.#transport.sendWithRetry({ method: 'GET', path, signal });
    try {
      return readObject(response, { attempt: `read ${named(type, ref)}`, type }) as T;
    } catch (error) {
      if (isNotFound(error) && error.reason === 'NotFound') return undefined;
      throw error;
    }
  }

  /** Lists all objects of a type, in one namespace or in all, with pagination. */
  async list<T extends KubeObject>(
    type: ResourceType,
    selector: Selector = {},
    signal?: AbortSignal,
  ): Promise<KubeList<T>> {
    return readList<T>(type, selector, (path) =>
      this.#transport.sendWithRetry({ method: 'GET', path, signal }),
    );
  }

  /** @throws KubeApiError (alreadyExists) when the name is taken */
  async create<T extends KubeObject>(object: T, options: WriteOptions = {}): Promise<T> {
    const type = typeOf(object);
    const path = collectionPath(type, object.metadata.namespace);
    return this.#write({ ...options, object, method: 'POST', path, verb: 'create' });
  }

  /**
   * Does a forced server-side apply: it takes ownership of the given fields, removes those that it applied earlier and
   * now omits, and leaves all others (https://kubernetes.io/docs/reference/using-api/server-side-apply/).
   */
  async apply<T extends KubeObject>(object: T, options: WriteOptions = {}): Promise<T> {
    const path = objectPath(typeOf(object), object.metadata);
    const query = { force: 'true' };
    const contentType = 'application/apply-patch+yaml';
    return this.#write({ ...options, object, method: 'PATCH', path, query, contentType, verb: 'apply' });
  }

  /** Replaces the whole object. Without `metadata.resourceVersion`, it can overwrite a concurrent change. */
  async replace<T extends KubeObject>(object: T, options: WriteOptions = {}): Promise<T> {
    const path = objectPath(typeOf(object), object.metadata);
    return this.#write({ ...options, object, method: 'PUT', path, verb: 'replace' });
  }

  /** Like `replace`, for the `status` subresource. */
  async replaceStatus<T extends KubeObject>(object: T, options: WriteOptions = {}): Promise<T> {
    const path = objectPath(typeOf(object), object.metadata, 'status');
    return this.#write({ ...options, object, method: 'PUT', path, verb: 'replace the status of' });
  }

  /**
   * Sends a JSON merge patch (RFC 7386). Null removes a field, and `metadata.resourceVersion` acts as a precondition.
   */
  async mergePatch<T extends KubeObject>(
    type: ResourceType,
    ref: ObjectRef,
    patch: object,
    { subresource, dryRun, signal }: PatchOptions = {},
  ): Promise<T> {
    const request: ExchangeRequest = {
      method: 'PATCH',
      path: withQuery(objectPath(type, ref, subresource), this.#writeQuery(dryRun)),
      headers: { 'content-type': 'application/merge-patch+json' },
      body: JSON.stringify(patch),
      signal,
    };
    const attempt = `change ${named(type, ref)}`;
    return readObject(await this.#transport.sendWithRetry(request), { attempt, type }) as T;
  }

  /** Deletes an object. It is not an error if the object does not exist. */
  async remove(type: ResourceType, ref: ObjectRef, options: RemoveOptions = {}): Promise<void> {
    const { signal, uid, resourceVersion, propagation = 'Background', gracePeriodSeconds } = options;
    const preconditions = { uid, resourceVersion };
    const body = { propagationPolicy: propagation, gracePeriodSeconds, preconditions };
    const request = { ...jsonRequest('DELETE', objectPath(type, ref), body), signal };
    const { status, body: answer } = await this.#transport.sendWithRetry(request);
    if (status >= 300 && status !== 404) throw apiError(`delete ${named(type, ref)}`, status, answer, type);
  }

  /** Evicts a pod as a node drain does, which respects disruption budgets (policy/v1 Eviction). */
  async evict(pod: ObjectRef & { readonly uid?: string }, signal?: AbortSignal): Promise<Eviction> {
    const path = objectPath(typeOf({ apiVersion: 'v1', kind: 'Pod' }), pod, 'eviction');
    const body = {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name: pod.name, namespace: pod.namespace },
      deleteOptions: pod.uid === undefined ? undefined : { preconditions: { uid: pod.uid } },
    };
    const response = await this.#transport.send({ ...jsonRequest('POST', path, body), signal });
    if (response.status < 300) return 'evicted';
    if (response.status === 404) return 'gone';
    if (response.status === 429) return 'refused';
    throw apiError(`evict pod ${keyOf(pod)}`, response.status, response.body);
  }

  /** Sends a raw request and returns the response, whatever its status. */
  async raw(method: string, path: string, options: RequestOptions = {}): Promise<RawResponse> {
    return this.#transport.send({ ...options, method, path });
  }

  /** Like `raw`, with a streaming response. */
  async open(method: string, path: string, options: RequestOptions = {}): Promise<Response> {
    return this.#transport.open({ ...options, method, path });
  }

  /**
   * Streams a path, such as a log or a watch. `onOpen` is called when the server accepts the request.
   * @throws KubeApiError when the status is not 2xx
   */
  stream(path: string, signal?: AbortSignal, onOpen?: () => void): AsyncGenerator<Buffer, void> {
    return this.#transport.stream(path, { signal, onOpen });
  }

  /**
   * Runs a command in a container until it exits, successfully or not. Without `streams` its output is discarded, and it
   * may take only a few seconds.
   * @returns its exit code, if that is known
   */
  async exec(command: ContainerCommand, streams?: ExecStreams): Promise<number | undefined> {
    return this.#transport.exec(command, streams);
  }

  /** Connects a stream to a pod's port until either side closes. @returns the node's error message, if it sent one */
  async forward(to: PodPort, local: Duplex): Promise<string | undefined> {
    return this.#transport.forward(to, local);
  }

  /** Closes idle connections. */
  close(): void {
    this.#transport.close();
  }

  #writeQuery(dryRun: boolean | undefined): Readonly<Record<string, string>> {
    return { fieldManager: this.manager, ...(dryRun === true ? { dryRun: 'All' } : {}) };
  }

  async #write<T extends KubeObject>(write: Write<T>): Promise<T> {
    const { object, method, path, query, verb, contentType = 'application/json', dryRun, signal } = write;
    const type = typeOf(object);
    const request: ExchangeRequest = {
      method,
      path: withQuery(path, { ...this.#writeQuery(dryRun), ...query }),
      headers: { 'content-type': contentType },
      body: JSON.stringify(withoutManagedFields(object)),
      signal,
    };
    const since = performance.now();
    const response = await this.#transport.sendWithRetry(request);
    this.#writeTimes = [...this.#writeTimes.slice(1), performance.now() - since];
    return readObject(response, { attempt: `${verb} ${named(type, object.metadata)}`, type }) as T;
  }
}

function jsonRequest(method: string, path: string, body: object): ExchangeRequest {
  return { method, path, headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
}

function withQuery(path: string, query: Readonly<Record<string, string>>): string {
  return `${path}?${new URLSearchParams(query).toString()}`;
}

function named({ kind }: ResourceType, ref: ObjectRef): string {
  return `${kind} ${keyOf(ref)}`;
}

function readObject({ status, body }: RawResponse, { attempt, type }: Attempt): KubeObject {
  if (status >= 300) throw apiError(attempt, status, body, type);
  const object = parseObject(body.toString());
  if (object === undefined) throw new KubeUnreachable(`Cannot ${attempt}: the answer is not a JSON object`);
  return withoutManagedFields(object as unknown as KubeObject);
}
