/**
 * A controller process on a simulated cluster, with the real platform and reconcile code. Its cache follows each kind
 * of object at its own pace. It can be killed after any write, or frozen before one, after which it continues with its
 * stale decision. It always believes that it is the leader, because a lease is not a fence.
 */
import type { ReconcilePlatform } from '@holdfast/engine/testing';
import { CanaryWatch, LoadSampler, LoadScaling } from '@holdfast/engine/watchers';
import { KubeApiError, KubeUnreachable, type KubeClient } from '@holdfast/kube';
import { PerApp } from '../../src/platform/per-app.ts';
import type { ReconcileCache } from '../../src/platform/reconcile-cache.ts';
import { reconcileApp, type ReconcileContext } from '../../src/daemon/operator/reconcile-app.ts';
import { reconcileInputs } from '../../src/platform/reconcile-inputs.ts';
import type { ClusterPlatform } from '../../src/platform/cluster-platform.ts';
import { ClusterSessions } from '../../src/platform/handoff/cluster-sessions.ts';
import { DatabaseUpgradeQueue } from '../../src/platform/database/upgrade-queue.ts';
import { ConfirmedRouters } from '../../src/platform/routers/confirmed-routers.ts';
import { ClusterView, OWNED_KINDS, type ResourceKind } from '../../src/platform/cluster-view.ts';
import type { Manifest } from '../../src/platform/objects/manifest.ts';
import type { ClusterResolvedApp } from '../../src/platform/objects/resolved-app.ts';
import type { AppObject } from '../../src/platform/observe/kinds.ts';
import type { SimulatedApi } from './simulated-api.ts';
import { verbsOf } from './simulated-client.ts';
import type { SimulatedRouters } from './simulated-routers.ts';

export const KINDS: readonly ResourceKind[] = [
  'App',
  'Node',
  'StorageClass',
  'Pod',
  'PersistentVolumeClaim',
  ...OWNED_KINDS,
];
export const IMAGES = { holdfast: 'holdfast:1', database: 'holdfast-database:1', pullPolicy: 'Never' };

/** A deliberately broken controller, which the checks must catch. */
export type Variant = (platform: ClusterPlatform) => ReconcilePlatform<ClusterResolvedApp>;

type VariantParts = Awaited<ReturnType<ReconcileContext['parts']>>;

/** Simulates the death of the process. Nothing catches it. */
class Killed extends Error {}

export interface Fate {
  /** The process dies after this many writes. By default it lives. */
  readonly dieAfter?: number;
  /**
   * What the network does to the write with this index. A `late` write times out, and arrives when `deliver` is called.
   * After `cut`, no write of this reconciliation arrives.
   */
  readonly network?: { readonly atWrite: number; readonly does: 'cut' | 'late' | 'unanswered' };
  /** Called and awaited before each write, with its index. */
  readonly beforeWrite?: (n: number) => Promise<void> | undefined;
}

interface Cluster {
  readonly api: SimulatedApi;
  readonly routers: SimulatedRouters;
  /** Called for each reconciliation. */
  readonly computed: () => ReconcileCache;
}

export class SimulatedController {
  readonly #api: SimulatedApi;
  readonly #routers: SimulatedRouters;
  readonly #confirmed = new ConfirmedRouters();
  readonly #loadLooks = new PerApp(() => new LoadSampler(() => this.#api.now));
  readonly #computed: () => ReconcileCache;
  readonly #scaling = new PerApp(() => new LoadScaling());
  readonly #canaries = new PerApp(() => new CanaryWatch());
  readonly #databaseTurns = new DatabaseUpgradeQueue(() => undefined);
  /** No application in this simulation uses handoff. */
  readonly #sessions = new ClusterSessions({
    wake: () => undefined,
    mayAct: () => true,
    onError: () => undefined,
  });
  #awaitsRouters = false;
  #isInRound = false;
  readonly #app: string;
  readonly #variant: Variant;
  /** By kind: how much of the history is known. */
  readonly #seen = new Map<ResourceKind, number>(KINDS.map((kind) => [kind, 0]));
  readonly #cache = new Map<ResourceKind, Map<string, Manifest>>(KINDS.map((kind) => [kind, new Map()]));
  #view: ClusterView | undefined;
  /** Requests to write, whether they changed anything or not. */
  writes = 0;
  /** How often it has died, frozen, used a stale cache, or met a network fault. */
  mishaps = 0;
  readonly #late: (() => unknown)[] = [];

  constructor({ api, routers, computed }: Cluster, app: string, variant: Variant = (platform) => platform) {
    this.#api = api;
    this.#routers = routers;
    this.#computed = computed;
    this.#app = app;
    this.#variant = variant;
  }

  /** Whether there is a change that it has not seen, or one that no watch reports. */
  get hasNews(): boolean {
    return this.#awaitsRouters || [...this.#seen.values()].some((seen) => seen < this.#api.history.length);
  }

  /** Whether none of its writes is in flight. */
  get isIdle(): boolean {
    return !this.#isInRound && this.#late.length === 0;
  }

  /** Its cache lacks a change. */
  get isBehind(): boolean {
    return KINDS.some((kind) => (this.#seen.get(kind) ?? 0) < this.#api.changedAt(kind));
  }

  /** Updates its cache, optionally for some kinds only. */
  catchUp(kinds: readonly ResourceKind[] = KINDS): void {
    for (const kind of kinds) {
      const objects = this.#cache.get(kind);
      for (const change of this.#api.history.slice(this.#seen.get(kind), this.#api.changedAt(kind))) {
        this.#view = undefined;
        if (change.kind !== kind) continue;
        if (change.object === undefined) objects?.delete(change.name);
        else objects?.set(change.name, change.object);
      }
      this.#seen.set(kind, this.#api.history.length);
    }
  }

  view(): ClusterView {
    this.#view ??= new ClusterView(
      new Map([...this.#cache].map(([kind, objects]) => [kind, [...objects.values()]])),
    );
    return this.#view;
  }

  /** Reconciles once. A conflict or its own death is left to the next reconciliation. */
  async round(fate: Fate = {}): Promise<void> {
    const object = this.#cache.get('App')?.get(this.#app) as AppObject | undefined;
    if (object === undefined) return;
    this.#isInRound = true;
    try {
      await this.#work(object, this.#client(fate));
    } catch (error) {
      if (!(error instanceof Killed || error instanceof KubeApiError || error instanceof KubeUnreachable))
        throw error;
    } finally {
      this.#isInRound = false;
    }
  }

  async #work(object: AppObject, client: KubeClient): Promise<void> {
    const around = {
      client,
      cache: { view: () => this.view(), app: () => object },
      images: IMAGES,
      ipv6: false,
      routers: this.#routers.ask,
      confirmed: this.#confirmed,
      databaseTurns: this.#databaseTurns,
      sessions: this.#sessions,
      loadLooks: this.#loadLooks,
      computed: new PerApp(this.#computed),
      scaling: this.#scaling,
      canaries: this.#canaries,
      identity: 'simulated',
      log: () => undefined,
      now: () => this.#api.now,
      random: (bytes: number) => this.#api.secret(bytes),
    };
    const parts = async (): Promise<VariantParts> => {
      const { platform, ...others } = await reconcileInputs(around, object);
      return { ...others, platform: this.#variant(platform) };
    };
    const looked = await reconcileApp(`default/${this.#app}`, { ...around, parts }, () => true);
    this.#awaitsRouters = looked?.result.awaitsRouters === true;
  }

  /** Delivers the timed-out writes after all, newest first. */
  deliver(): void {
    for (const change of this.#late.splice(0).toReversed())
      try {
        change();
      } catch (error) {
        if (!(error instanceof KubeApiError)) throw error;
      }
  }

  #hinder(change: () => unknown, { atWrite, does }: NonNullable<Fate['network']>, write: number): void {
    if (write < atWrite || (write > atWrite && does !== 'cut')) return;
    if (does === 'unanswered') change();
    if (does === 'late') this.#late.push(change);
    this.mishaps += Number(write === atWrite);
    throw new KubeUnreachable('no answer');
  }

  /** The next process knows only what the cluster keeps. */
  #die(): never {
    for (const kept of [this.#confirmed, this.#sessions, this.#loadLooks, this.#scaling, this.#canaries])
      kept.forget(`default/${this.#app}`);
    this.mishaps += 1;
    throw new Killed();
  }

  #client({ dieAfter, beforeWrite, network }: Fate): KubeClient {
    const api = this.#api;
    let writes = 0;
    const write = async <T>(change: () => T): Promise<T> => {
      await beforeWrite?.(writes);
      this.writes += 1;
      writes += 1;
      if (writes > (dieAfter ?? Infinity)) throw new Killed();
      if (network !== undefined) this.#hinder(change, network, writes - 1);
      const result = change();
      if (writes === dieAfter) this.#die();
      return result;
    };
    const client = verbsOf(api, (request) => Promise.resolve(request()), write);
    // A reconciliation uses only these methods of the client.
    return client as unknown as KubeClient;
  }
}
