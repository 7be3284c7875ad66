/** The routers of a simulated cluster. On each tick they pick up what was published and ready before it. */
import type { VersionProbes } from '@holdfast/engine/platform';
import { decodeStructure } from '../../src/platform/routers/published-structure.ts';
import type { RouterState } from '../../src/platform/routers/router-state.ts';
import type { ConnectRouters } from '../../src/platform/routers/router-states.ts';
import { SERVICE_LABEL } from '../../src/platform/objects/names.ts';
import { conditionOf, type ConfigMap, type Pod } from '../../src/platform/observe/kinds.ts';
import type { Manifest } from '../../src/platform/objects/manifest.ts';
import type { ReconcileCache } from '../../src/platform/reconcile-cache.ts';
import type { SimulatedApi } from './simulated-api.ts';

export class SimulatedRouters {
  readonly #api: SimulatedApi;
  /** By pod name. */
  readonly #states = new Map<string, RouterState>();
  /** The names of the routers that have stopped picking up changes. */
  readonly stuck = new Set<string>();
  /** The number of requests so far. */
  questions = 0;
  /** The traffic during a canary. */
  probes: VersionProbes | undefined;
  readonly #computed: () => ReconcileCache;

  constructor(api: SimulatedApi, computed: () => ReconcileCache) {
    this.#computed = computed;
    this.#api = api;
  }

  /** The interface through which controllers query them. */
  readonly ask: ConnectRouters = () => ({
    probes: this.probes,
    users: () => Promise.resolve(undefined),
    state: ({ metadata }) => {
      this.questions += 1;
      return Promise.resolve(this.#states.get(metadata.name));
    },
  });

  get ready(): readonly Pod[] {
    return this.#readyPods().filter(
      ({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'router',
    );
  }

  state(router: Pod): RouterState | undefined {
    return this.#states.get(router.metadata.name);
  }

  /** Returns the state of an up-to-date router, or undefined before anything is published. */
  published(): RouterState | undefined {
    const maps = this.#api.all('ConfigMap') as (Manifest & ConfigMap)[];
    const text = maps.map(({ data }) => data?.['structure']).find((found) => found !== undefined);
    if (text === undefined) return undefined;
    const { generation, backends } = decodeStructure(text);
    const tables = maps.flatMap(({ data }) =>
      data?.['table'] === undefined ? [] : [this.#computed().table(data['table'])],
    );
    const services = backends.map(({ service, stateful }) => {
      const epoch = tables.find((table) => table.service === service)?.epoch ?? 0;
      return [
        service,
        { ...(stateful === undefined ? {} : { epoch }), servers: this.#servers(service) },
      ] as const;
    });
    return { ready: true, generation, peers: [], pins: 0, services: Object.fromEntries(services) };
  }

  tick(): void {
    const state = this.published();
    if (state === undefined) return;
    for (const { metadata } of this.ready)
      if (!this.stuck.has(metadata.name)) this.#states.set(metadata.name, state);
  }

  #servers(service: string): RouterState['services'][string]['servers'] {
    return this.#readyPods()
      .filter(({ metadata }) => metadata.labels?.[SERVICE_LABEL] === service)
      .map(({ metadata: { name } }) => ({ name, up: true, draining: false, requests: 0 }));
  }

  #readyPods(): Pod[] {
    const pods = this.#api.all('Pod') as (Manifest & Pod)[];
    return pods.filter(
      (pod) => pod.metadata.deletionTimestamp === undefined && conditionOf(pod, 'Ready')?.status === 'True',
    );
  }
}
