/** A simulated cluster with one application and two controllers that both believe they are the leader. */
import assert from 'node:assert/strict';
import { valueAt } from '@holdfast/base';
import { digest, type Manifest } from '../../src/platform/objects/manifest.ts';
import { ANNOTATIONS } from '../../src/platform/objects/names.ts';
import {
  conditionOf,
  type AppObject,
  type Condition,
  type ConfigMap,
  type Deployment,
} from '../../src/platform/observe/kinds.ts';
import { ReconcileCache } from '../../src/platform/reconcile-cache.ts';
import type { PublishedStructure } from '../../src/platform/routers/published-structure.ts';
import { Promises, type Memory } from './promises.ts';
import { SimulatedApi } from './simulated-api.ts';
import { KINDS, SimulatedController, type Variant } from './simulated-controller.ts';
import { SimulatedRouters } from './simulated-routers.ts';
import { BROKEN, DEADLINE, SimulatedKubernetes } from './simulated-kubernetes.ts';

export const APP = 'shop';
/** After this many ticks without a change, nothing will change by itself. It is longer than a rollout's deadline. */
const QUIET = DEADLINE + 2;
/** A cluster that has not settled after this many ticks never will. */
const FOREVER = 300;

export interface Release {
  readonly number: number;
  /** `never-ready`: its instances don't start; `fails`: its migrations don't apply. */
  readonly kind: 'good' | 'never-ready' | 'fails';
  /** Number of the set of migrations. */
  readonly files: number;
  /** Has one service and one generated value more. */
  readonly more: boolean;
}

export function specOf({ number, kind, files, more }: Release): object {
  const tag = kind === 'never-ready' ? `${BROKEN}-${String(number)}` : String(number);
  const set = kind === 'fails' ? `${BROKEN}-${String(files)}` : String(files);
  const generated = more ? { MORE: { generate: 16 } } : {};
  return {
    name: APP,
    services: {
      login: {
        image: `login:${tag}.${set}`,
        env: { TOKEN: { generate: 32 }, ...generated },
        stateful: { key: { header: 'x-user' }, drain: '1s' },
        instances: { min: 2 },
      },
      pages: { image: `pages:${tag}.${set}`, instances: { min: 2, max: 4, cpu: '70%' } },
      ...(more ? { extra: { image: `extra:${tag}.${set}` } } : {}),
    },
    routes: { '/login': 'login', '/': 'pages' },
    database: { topology: 'single' },
    migrations: { image: `files:${set}` },
  };
}

const NAMES = {
  releaseOf: (image: string): string => /^(?:login|pages|extra):(.*)$/.exec(image)?.[1] ?? '',
  filesOf: (release: string): string => `files:${release.slice(release.indexOf('.') + 1)}`,
  needs: (spec: unknown, key: string): boolean => {
    const { services } = spec as { services: Record<string, { env?: Record<string, unknown> }> };
    if (['holdfast', 'holdfast-migrator', 'migrator', 'token'].includes(key)) return true;
    const [service = '', variable] = key.replace('holdfast-service-', '').split('.');
    return variable === undefined ? service in services : variable in (services[service]?.env ?? {});
  },
  isServiceOf: (spec: unknown, deployment: string): boolean => {
    const { services = {} } = (spec ?? {}) as { services?: object };
    return Object.keys(services).some((service) => deployment === `${APP}-${service}`);
  },
  releaseIn: (spec: unknown): string => {
    const { services } = spec as { services: { pages: { image: string } } };
    return services.pages.image.slice('pages:'.length);
  },
};

export interface SimulationOptions {
  readonly checksVersions?: boolean;
  readonly variant?: Variant;
  /** The cache of rendered objects. It affects no decision, so controllers and runs may share it. */
  readonly computed?: () => ReconcileCache;
}

export class Simulation {
  /** All kinds that a controller watches. */
  readonly kinds = KINDS;
  readonly api: SimulatedApi;
  readonly kubernetes: SimulatedKubernetes;
  readonly routers: SimulatedRouters;
  readonly controllers: readonly SimulatedController[];
  readonly computed: () => ReconcileCache;
  readonly #promises: Promises;
  #harms = 0;

  constructor({ checksVersions, variant, computed }: SimulationOptions = {}) {
    const own = new ReconcileCache();
    this.computed = computed ?? (() => own);
    this.api = new SimulatedApi(checksVersions);
    this.kubernetes = new SimulatedKubernetes(this.api);
    this.routers = new SimulatedRouters(this.api, this.computed);
    this.controllers = [0, 1].map(() => new SimulatedController(this, APP, variant));
    this.#promises = new Promises(this.api, this.kubernetes, NAMES);
    this.api.create(node());
    this.api.create(storageClass());
  }

  get memory(): Memory {
    return this.#promises.memory;
  }

  /** The number of writes that the controllers have asked for. */
  get writes(): number {
    return this.controllers.reduce((sum, { writes }) => sum + writes, 0);
  }

  release(release: Release): void {
    this.want(specOf(release));
  }

  /** Somebody deploys a spec. */
  want(spec: object): void {
    const app = this.api.get('App', { name: APP });
    if (app !== undefined) this.api.change(app, { spec });
    else
      this.api.create({
        apiVersion: 'holdfast.dev/v1alpha1',
        kind: 'App',
        metadata: { name: APP, namespace: 'default' },
        spec,
      });
    this.check();
  }

  /** Somebody deletes an object. */
  lose(kind: string, name: string): void {
    if (name.endsWith('-owners') && !this.#isKnown(name)) return;
    this.#harms += Number(this.api.get(kind, { name }) !== undefined);
    this.api.remove(kind, { name });
  }

  /**
   * A controller can know that a table existed only once the App's status reports it and the controller has seen that.
   */
  #isKnown(name: string): boolean {
    const { table = '{}' } = (this.api.get('ConfigMap', { name }) as ConfigMap | undefined)?.data ?? {};
    const { epoch } = JSON.parse(table) as { epoch?: number };
    return this.controllers.every((controller) => {
      const { services = [] } = (controller.view().all<AppObject>('App')[0]?.status ?? {}) as AppStatus;
      return controller.isIdle && services.some((service) => service.epoch === epoch);
    });
  }

  killPod(which: number): void {
    const pods = this.api.all('Pod');
    this.lose('Pod', pods[which % pods.length]?.metadata.name ?? '');
  }

  /** Stalls a router, or resumes a stalled one. */
  stallRouter(which: number): void {
    const { ready, stuck } = this.routers;
    const name = ready[which % ready.length]?.metadata.name;
    if (name === undefined || stuck.delete(name)) return;
    stuck.add(name);
    this.#harms += 1;
  }

  /** The number of faults that took effect. One that was aimed at a write which never happened does not count. */
  get faults(): number {
    return this.controllers.reduce((sum, { mishaps }) => sum + mishaps, this.#harms);
  }

  check(): void {
    this.#promises.check();
  }

  tick(): void {
    this.routers.tick();
    this.kubernetes.tick();
    this.check();
  }

  /** Runs without faults until nothing changes, and checks that the cluster settles and nothing more is written. */
  async settle(): Promise<void> {
    await this.#rest();
    // Deadlines pass within a few ticks here, but the controller gives a release its real time with the database.
    const overdue = (this.api.all('Deployment') as readonly (Manifest & Deployment)[]).filter(
      (one) => conditionOf(one, 'Progressing')?.status === 'False',
    );
    if (overdue.length === 0) return;
    this.api.now += 1_000 * Math.max(...overdue.map(({ spec }) => spec.progressDeadlineSeconds ?? 0));
    await this.#rest();
  }

  async #rest(): Promise<void> {
    let lookedAt = this.api.now;
    for (let quiet = 0, ticks = 0; quiet < QUIET; ticks += 1) {
      assert.ok(ticks < FOREVER, `it comes to rest; last: ${this.#lastChanges()}`);
      const before = this.api.history.length;
      for (const controller of this.controllers)
        if (ticks === 0 || controller.hasNews) {
          await this.#round(controller);
          lookedAt = this.api.now;
        }
      this.tick();
      quiet = this.api.history.length === before ? quiet + 1 : 0;
    }
    const before = this.writes;
    const { now } = this.api;
    // A deadline that has passed during the quiet ticks would be a good reason to write.
    this.api.now = lookedAt;
    for (const controller of this.controllers) await this.#round(controller);
    assert.equal(this.writes, before, 'at rest nobody writes');
    this.api.now = now;
  }

  async #round(controller: SimulatedController): Promise<void> {
    controller.catchUp();
    await controller.round();
    this.check();
  }

  #lastChanges(): string {
    return this.api.history
      .slice(-20)
      .map(({ kind, name }) => `${kind} ${name}`)
      .join(', ');
  }

  condition(type: string): Condition | undefined {
    const { conditions = [] } = (this.api.get('App', { name: APP })?.['status'] ?? {}) as AppStatus;
    return conditions.find((condition) => condition.type === type);
  }

  get deployments(): readonly SimulatedDeployment[] {
    return this.api.all('Deployment') as SimulatedDeployment[];
  }

  deployment(service: string): SimulatedDeployment {
    const found = this.deployments.find(({ metadata }) => metadata.name === `${APP}-${service}`);
    assert.ok(found, `${service} has a Deployment`);
    return found;
  }

  /** Returns the cluster's state without the fields that naturally differ between runs. */
  state(): Record<string, unknown> {
    const objects = this.api
      .all()
      .filter(({ kind, metadata }) => !OMITTED.has(kind) && !metadata.name.endsWith('-holdfast'));
    return Object.fromEntries(
      objects.map((object) => [`${object.kind} ${object.metadata.name}`, essence(object)]),
    );
  }
}

export type SimulatedDeployment = Manifest & {
  readonly spec: {
    readonly replicas: number;
    readonly template: {
      readonly spec: {
        readonly containers: readonly { readonly env: readonly { readonly name: string }[] }[];
      };
    };
  };
};

/** Returns the digest by which a refusal names the refused spec. */
export function digestOf(release: Release): string {
  return digest(specOf(release));
}

/**
 * Returns the release that a spec belongs to.
 * @throws AssertionError when it is none of them
 */
export function releaseOf(spec: unknown, releases: readonly Release[]): Release {
  const found = releases.find((release) => digestOf(release) === digest(spec));
  assert.ok(found, `it is one of the releases: ${JSON.stringify(spec)}`);
  return found;
}

interface AppStatus {
  readonly conditions?: readonly Condition[];
  readonly services?: readonly { readonly epoch?: number }[];
}

/** Pods, Jobs and the lease depend on the path that was taken, and the App is the input. */
const OMITTED = new Set(['Event', 'App', 'Pod', 'Job', 'Node', 'StorageClass', 'Lease']);

function essence(object: Manifest): unknown {
  const { kind, metadata, spec, data, rules } = object as Manifest & {
    spec?: Record<string, unknown>;
    data?: object;
  };
  const { labels } = metadata;
  // A generated value outlives its variable, so the keys depend on the releases in between.
  if (kind === 'Secret' && metadata.name.endsWith('-generated')) return { labels };
  if (kind === 'Secret') return { labels, keys: Object.keys(data ?? {}).toSorted() };
  if (kind === 'ConfigMap' && metadata.name.endsWith('-owners')) return { labels };
  // It still names the pods that the last release has replaced.
  if (kind === 'ConfigMap' && metadata.name.endsWith('-routing')) {
    const { earlierVersions: _, ...structure } = JSON.parse(
      String(valueAt(data, 'structure')),
    ) as PublishedStructure;
    return { labels, structure };
  }
  return { labels, data, rules, spec: kind === 'Deployment' ? withoutTraces(spec) : spec };
}

/** What Holdfast adds to pods stays as it was when the service's own part last changed, and secrets are random. */
function withoutTraces(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutTraces);
  if (typeof value !== 'object' || value === null) return value;
  const skipped = new Set<string>(['initContainers', 'volumes', ANNOTATIONS.template]);
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => !skipped.has(key))
      .map(([key, inner]) => [key, withoutTraces(inner)]),
  );
}

function node(): Manifest {
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  return { apiVersion: 'v1', kind: 'Node', metadata: { name: 'node1' }, status };
}

function storageClass(): Manifest {
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  return {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'standard', annotations },
  };
}
