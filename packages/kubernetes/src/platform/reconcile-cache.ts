/**
 * Caches what successive reconciliations of one application would recompute, since most of them see the same specs and
 * nearly the same objects. Each result is keyed by all its inputs, so the cache never affects a decision.
 */
import { isDeepStrictEqual } from 'node:util';
import type { KubeObject } from '@holdfast/kube';
import { decodeStoredText } from '@holdfast/router/plan';
import { parseHistoryText, type OwnerTable, type TableChange } from '@holdfast/router/tables';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import {
  foundationLayer,
  revisionHashes,
  routerLayer,
  serviceLayer,
  type RenderContext,
} from './objects/application-objects.ts';
import type { DesiredObject, Manifest } from './objects/manifest.ts';
import { appliedHash, withHashAnnotation, type ClusterResolvedApp } from './objects/resolved-app.ts';
import { routingStructure } from './objects/routing-structure.ts';
import { FailedOutput } from './observe/failed-output.ts';
import { driftOf } from './observe/drift.ts';

/** Enough for the desired, active and last known good specs, and the one before. */
const SPECS = 4;
/** Enough for the active table and those that a lagging informer may still show. */
const TABLES = 3;

/**
 * Returns whether a recorded read gives the same result in this context. It must not be a closure over the context that
 * it was recorded in, which would keep that reconciliation's snapshot of the whole cluster in memory.
 */
type IsUnchanged = (context: RenderContext) => boolean;

interface CacheEntry<Result> {
  readonly result: Result;
  readonly values: string;
  readonly reads: readonly IsUnchanged[];
}

/** Makes the compiler check that every function of the context is tracked. */
type FunctionKeys = {
  [Key in keyof RenderContext]-?: RenderContext[Key] extends (...args: never) => unknown ? Key : never;
}[keyof RenderContext];

/**
 * Memoizes a render function. It records what the function reads from the render context, and renders again only when
 * one of those values has changed.
 */
class RenderCache<Result> {
  readonly #render: (context: RenderContext) => Result;
  #cached: readonly CacheEntry<Result>[] = [];

  /** @param render must read everything that can change from the context that it is given */
  constructor(render: (context: RenderContext) => Result) {
    this.#render = render;
  }

  /** @param values the context without its functions, serialized */
  in(context: RenderContext, values: string): Result {
    const known = this.#cached.find(
      (one) => one.values === values && one.reads.every((holds) => holds(context)),
    );
    if (known !== undefined) return known.result;
    const reads: IsUnchanged[] = [];
    let isRandom = false;
    const recorded = <Answer>(key: FunctionKeys, argument: unknown, answer: Answer): Answer => {
      reads.push(isUnchanged(key, argument, answer));
      return answer;
    };
    // A result with random values is not cached, so they are generated again until they have been stored.
    const byChance = (made: string): string => {
      isRandom = true;
      return made;
    };
    const watched: Pick<RenderContext, FunctionKeys> = {
      count: (service) => recorded('count', service, context.count(service)),
      secret: (name) => recorded('secret', name, context.secret(name)),
      configMap: (name) => recorded('configMap', name, context.configMap(name)),
      deployed: (service) => recorded('deployed', service, context.deployed(service)),
      random: (bytes) => byChance(context.random(bytes)),
      certificate: () => byChance(context.certificate()),
    };
    const result = this.#render({ ...context, ...watched });
    // The previous result is kept too, because a rollback returns to it.
    if (!isRandom) this.#cached = [{ result, values, reads }, ...this.#cached.slice(0, 1)];
    return result;
  }
}

/** Each layer is cached separately, because a change to one rarely affects the others. */
function layersOf(app: App) {
  return {
    foundation: new RenderCache((context) => foundationLayer(app, context)),
    services: new RenderCache((context) => ({
      objects: serviceLayer(app, context),
      templates: revisionHashes(app, context),
    })),
    routers: new RenderCache((context) => ({
      objects: routerLayer(app, context),
      structure: routingStructure(app, context.namespace, context.serving).generation,
    })),
  };
}

interface Compared {
  readonly marked: Manifest;
  readonly live: KubeObject;
  readonly drift: string | undefined;
}

export class ReconcileCache {
  readonly output = new FailedOutput();
  readonly #mostSpecs: number;
  /** Parsed specs by their JSON, least recently used first. */
  readonly #apps = new Map<string, App>();
  readonly #layers = new WeakMap<App, ReturnType<typeof layersOf>>();
  /** These are held weakly, because former tables would take most of the memory of a controller with many Apps. */
  #tables: readonly WeakRef<{ readonly text: string; readonly table: OwnerTable }>[] = [];
  readonly #compared = new WeakMap<DesiredObject, Compared>();
  readonly #histories = new Map<string, { text: string | undefined; changes: readonly TableChange[] }>();

  constructor(mostSpecs = SPECS) {
    this.#mostSpecs = mostSpecs;
  }

  /**
   * A cached `appFromData`.
   * @throws UserError
   */
  readonly app = (spec: unknown): App => {
    const text = JSON.stringify(spec);
    const app = this.#apps.get(text) ?? appFromData(spec);
    this.#apps.delete(text);
    this.#apps.set(text, app);
    const [oldest = ''] = this.#apps.keys();
    if (this.#apps.size > this.#mostSpecs) this.#apps.delete(oldest);
    return app;
  };

  /** @throws UserError when the application refers to something that the cluster lacks */
  rendered(
    app: App,
    context: RenderContext,
  ): Pick<ClusterResolvedApp, 'objects' | 'templates' | 'structure'> {
    const layers = this.#layers.getOrInsertComputed(app, () => layersOf(app));
    // Serializing drops the functions, which are tracked separately.
    const values = JSON.stringify(context);
    const base = layers.foundation.in(context, values);
    const services = layers.services.in(context, values);
    const routers = layers.routers.in(context, values);
    return {
      objects: [...base, ...services.objects, ...routers.objects],
      templates: services.templates,
      structure: routers.structure,
    };
  }

  /** A cached `driftOf` for the object with its hash annotation. It relies on live objects never being mutated. */
  drift(desired: DesiredObject, live: KubeObject): string | undefined {
    const known = this.#compared.get(desired);
    if (known?.live === live) return known.drift;
    const isSameHash = known !== undefined && appliedHash(known.live) === appliedHash(live);
    const marked = isSameHash ? known.marked : withHashAnnotation(desired, live).manifest;
    const drift = driftOf(marked, live);
    this.#compared.set(desired, { marked, live, drift });
    return drift;
  }

  /**
   * A cached `decodeStoredText`.
   * @throws OperationError
   */
  readonly table = (text: string): OwnerTable => {
    const known = this.#tables.map((one) => one.deref()).find((one) => one?.text === text);
    if (known !== undefined) return known.table;
    const table = decodeStoredText(text);
    this.#tables = [new WeakRef({ text, table }), ...this.#tables.slice(0, TABLES - 1)];
    return table;
  };

  /** A cached `parseHistoryText`. */
  history(service: string, text: string | undefined): readonly TableChange[] {
    const known = this.#histories.get(service);
    if (known !== undefined && known.text === text) return known.changes;
    const changes = parseHistoryText(text);
    this.#histories.set(service, { text, changes });
    return changes;
  }
}

function isUnchanged(key: FunctionKeys, argument: unknown, answer: unknown): IsUnchanged {
  return (now) => isDeepStrictEqual(Reflect.apply(now[key], now, [argument]), answer);
}
