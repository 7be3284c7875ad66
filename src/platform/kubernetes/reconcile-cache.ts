/**
 * Caches what successive reconciliations of one application would recompute, since most of them see the same specs and
 * nearly the same objects. Each result is keyed by all its inputs, so the cache never affects a decision.
 */
import type { App } from '../../app/model.ts';
import { appFromData } from '../../app/parse.ts';
import type { OwnerTable } from '../../routing/owner-table.ts';
import { decodeStoredText } from '../../routing/router/published-structure.ts';
import { parseHistoryText, type TableChange } from '../../routing/table-history.ts';
import type { KubeObject } from '../../kube/kube-object.ts';
import { RenderCache } from './render-cache.ts';
import {
  foundationLayer,
  routerLayer,
  serviceLayer,
  revisionHashes,
  type RenderContext,
} from './objects/application-objects.ts';
import type { Manifest, DesiredObject } from './objects/manifest.ts';
import { withHashAnnotation, type ClusterResolvedApp, appliedHash } from './objects/resolved-app.ts';
import { routingStructure } from './objects/routing-structure.ts';
import { driftOf } from './observe/drift.ts';

/** Enough for the desired, active and last known good specs, and the one before. */
const SPECS = 4;
/** Enough for the active table and those that a lagging informer may still show. */
const TABLES = 3;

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
      structure: routingStructure(app, context.namespace, context.canaries, context.replica).generation,
    })),
  };
}

interface Compared {
  readonly marked: Manifest;
  readonly live: KubeObject;
  readonly drift: string | undefined;
}

export class ReconcileCache {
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
    const layers = this.#layers.get(app) ?? layersOf(app);
    this.#layers.set(app, layers);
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
