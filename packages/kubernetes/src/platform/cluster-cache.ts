/**
 * The controller's informer cache. It holds a copy of every object that belongs to an application and keeps it current
 * with watches, so reads cost no request.
 */
import {
  isNotFound,
  keyOf,
  RESOURCE_TYPES,
  type KubeClient,
  type KubeObject,
  type ResourceType,
} from '@holdfast/kube';
import { Informer, type InformerOptions } from '@holdfast/kube/controllers';
import { ClusterView, OWNED_KINDS, type ResourceKind } from './cluster-view.ts';
import { APP_LABEL } from './objects/names.ts';
import type { AppObject, Pod } from './observe/kinds.ts';
import { nodeSummary } from './observe/placement.ts';
import { FAILED_CREATE } from './observe/pod-refusal.ts';
import { withPackedTable } from './packed-table.ts';

const LABELLED_KINDS = [...OWNED_KINDS, 'Pod', 'PersistentVolumeClaim'] as const;
const APPLIED_KINDS: ReadonlySet<ResourceKind> = new Set(OWNED_KINDS);

export interface CacheOptions {
  /** The namespace to watch. By default all namespaces are watched. */
  readonly namespace?: string | undefined;
  /** Returns a number from 0 to 1, for jitter. */
  readonly random: () => number;
  readonly onError: (error: unknown) => void;
}

export class ClusterCache {
  readonly #informers: ReadonlyMap<ResourceKind, Informer<KubeObject>>;
  readonly #httpRoutes: HttpRouteInformer;

  constructor(client: KubeClient, { namespace, random, onError }: CacheOptions) {
    const informer = (kind: ResourceKind, labelled: boolean): [ResourceKind, Informer<KubeObject>] => {
      const type: ResourceType = RESOURCE_TYPES[kind];
      const selector = {
        ...(type.namespaced ? { namespace } : {}),
        ...(labelled ? { labelSelector: APP_LABEL } : {}),
        ...(APPLIED_KINDS.has(kind) ? { appliedBy: client.manager } : {}),
        ...(kind === 'Event' ? { fieldSelector: FAILED_CREATE } : {}),
        ...(kind === 'ConfigMap' ? { compact: withPackedTable } : {}),
      };
      return [kind, new Informer(client, { type, ...selector, random, onError })];
    };
    this.#httpRoutes = new HttpRouteInformer(client, { namespace, random, onError });
    this.#informers = new Map([
      ['HTTPRoute', this.#httpRoutes],
      informer('App', false),
      informer('Event', false),
      informer('Node', false),
      informer('StorageClass', false),
      ...LABELLED_KINDS.map((kind) => informer(kind, true)),
    ]);
  }

  /** Resolves after the initial list of every kind. The watches continue until `signal` is aborted. */
  async start(signal: AbortSignal): Promise<void> {
    const required = [...this.#informers.values()].filter((informer) => informer !== this.#httpRoutes);
    for (const informer of required) void informer.start(signal);
    // Events only explain problems, so nothing waits for them.
    await Promise.all(required.filter((one) => one !== this.#of('Event')).map((informer) => informer.synced));
    await this.#httpRoutes.startIfNeeded(this.#of('App'), signal);
  }

  /**
   * Calls `listener` with the `namespace/name` of every App now, and later with that of each App that a change may
   * affect. Returns a function that unsubscribes.
   */
  onChange(listener: (key: string) => void): () => void {
    const ends = [...this.#informers].map(([kind, informer]) => {
      if (kind === 'Node') return this.#watchNodes(informer, listener);
      if (kind === 'StorageClass') return informer.onChange(() => this.#all(listener));
      return informer.onChange((key, object) => {
        for (const app of this.#concerned(kind, key, object)) listener(app);
      });
    });
    this.#all(listener);
    return () => {
      for (const end of ends) end();
    };
  }

  apps(): AppObject[] {
    return this.#of<AppObject>('App').all();
  }

  pods(): Pod[] {
    return this.#of<Pod>('Pod').all();
  }

  app(key: string): AppObject | undefined {
    return this.#of<AppObject>('App').get(key);
  }

  /** Returns a snapshot that later changes do not affect. */
  view(): ClusterView {
    return new ClusterView(
      new Map([...this.#informers].map(([kind, informer]) => [kind, informer.snapshot()])),
    );
  }

  #of<T extends KubeObject>(kind: ResourceKind): Informer<T> {
    // The cast is safe, because an informer only receives objects of its own kind.
    return this.#informers.get(kind) as unknown as Informer<T>;
  }

  /**
   * An object that was deleted or has lost its label no longer names its App, so every App in the namespace is
   * affected.
   */
  #concerned(kind: ResourceKind, key: string, object: KubeObject | undefined): string[] {
    if (kind === 'App') return [key];
    const namespace = key.slice(0, key.indexOf('/'));
    const name = object?.metadata.labels?.[APP_LABEL];
    if (name !== undefined) return [`${namespace}/${name}`];
    return this.apps()
      .filter(({ metadata }) => metadata.namespace === namespace)
      .map(({ metadata }) => keyOf(metadata));
  }

  /** Nodes update their status every few seconds, so changes outside of `nodeSummary` are ignored. */
  #watchNodes(informer: Informer<KubeObject>, listener: (key: string) => void): () => void {
    const known = new Map<string, string | undefined>();
    return informer.onChange((key, object) => {
      const state = object === undefined ? undefined : nodeSummary(object);
      if (known.get(key) === state) return;
      if (state === undefined) known.delete(key);
      else known.set(key, state);
      this.#all(listener);
    });
  }

  #all(listener: (key: string) => void): void {
    for (const { metadata } of this.apps()) listener(keyOf(metadata));
  }
}

/**
 * The informer of HTTPRoutes. Their CRD is optional, so it starts only if the cluster has it or an App asks for it. It
 * then keeps trying, and finds a CRD that is installed later.
 */
class HttpRouteInformer extends Informer<KubeObject> {
  readonly #probe: (signal: AbortSignal) => Promise<unknown>;

  constructor(client: KubeClient, options: Pick<InformerOptions, 'namespace' | 'random' | 'onError'>) {
    const type = RESOURCE_TYPES.HTTPRoute;
    const selector = { namespace: options.namespace, labelSelector: APP_LABEL };
    // The App's status reports a missing CRD.
    const onError = (error: unknown): void => (isNotFound(error) ? undefined : options.onError(error));
    super(client, { ...options, ...selector, type, appliedBy: client.manager, onError });
    this.#probe = (signal) => client.list(type, selector, signal);
  }

  /** Resolves after the first list if the cluster serves HTTPRoutes, and otherwise at once. */
  async startIfNeeded(apps: Informer<KubeObject>, signal: AbortSignal): Promise<void> {
    const refusal = await this.#probe(signal).then(
      () => undefined,
      (error: unknown) => error,
    );
    const needsIt = (app: KubeObject | undefined): boolean =>
      (app as Partial<AppObject> | undefined)?.spec?.router?.gateway !== undefined;
    if (!isNotFound(refusal) || apps.all().some(needsIt)) {
      void this.start(signal);
      return refusal === undefined ? this.synced : undefined;
    }
    const unsubscribe = apps.onChange((_key, app) => {
      if (!needsIt(app)) return;
      unsubscribe();
      void this.start(signal);
    });
  }
}
