/** A test application with the stateful service `login` and the stateless service `web`, for up to two routers. */
import type { PublishedStructure } from '../../src/platform/routers/published-structure.ts';
import { equallyWeighted, type OwnerTable } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { TestInstance } from '@holdfast/router/testing/haproxy';
import { ClusterRouter, type RouterAt } from './cluster-router.ts';
import { FakeApi, ownersMap, slice, structureMap, type Pod } from './fake-api.ts';
import { loopback } from './loopback.ts';

export const STRUCTURE: PublishedStructure = {
  generation: 'g-1',
  routes: [
    { path: '/login', service: 'login' },
    { path: '/', service: 'web' },
  ],
  backends: [
    {
      service: 'login',
      readyPath: '/ready',
      stateful: { key: { kind: 'header', name: 'x-user' }, idleMs: 600_000 },
    },
    { service: 'web', readyPath: '/ready' },
  ],
};

export class Shop {
  readonly api = new FakeApi();
  readonly #resources = new AsyncDisposableStack();
  table: OwnerTable | undefined;

  constructor() {
    this.api.set(structureMap(STRUCTURE));
  }

  /** How long an idle session lives, in ms. Set it before routers start. */
  set idleMs(idleMs: number) {
    const backends = STRUCTURE.backends.map((backend) =>
      backend.stateful === undefined ? backend : { ...backend, stateful: { ...backend.stateful, idleMs } },
    );
    this.api.set(structureMap({ ...STRUCTURE, backends }));
  }

  /** Turns on HTTPS with these Secrets' certificates. */
  secure(secret: string, ...extraSecrets: string[]): void {
    const generation = ['g', secret, ...extraSecrets].join('-');
    this.api.set(structureMap({ ...STRUCTURE, generation, tls: { secret, extraSecrets } }));
  }

  /** Starts an instance and publishes its endpoint. */
  async instance(service: string, name: string, about: Partial<Pod> = {}): Promise<TestInstance> {
    const instance = await new TestInstance(name).start();
    this.#resources.defer(() => instance.crash());
    this.show(service, instance, about);
    return instance;
  }

  show(service: string, { name, port }: Pick<TestInstance, 'name' | 'port'>, about: Partial<Pod> = {}): void {
    this.api.set(slice(service, { name, port, ...about }));
  }

  /** Removes the pod's endpoint. */
  gone(service: string, name: string): void {
    this.api.remove('EndpointSlice', `${service}-${name}`);
  }

  /** Publishes the next table of `login`. */
  own(...owners: string[]): OwnerTable {
    this.table = steadyTable(this.table, 'login', equallyWeighted(owners));
    this.publish(this.table);
    return this.table;
  }

  publish(table: OwnerTable): void {
    this.api.set(ownersMap(table));
  }

  /** Starts a router at the nth address, which its peers see immediately. */
  async router(n: number, about: Partial<RouterAt> = {}): Promise<ClusterRouter> {
    const at = { name: `router-${n}`, host: loopback(n), api: this.api, ...about };
    this.api.set(slice('routers', { name: at.name, host: at.host, ready: false }));
    const router = await ClusterRouter.start(at);
    this.#resources.defer(() => router.close());
    return router;
  }

  /** Starts a router and waits until it is ready, which its peers then see. */
  async readyRouter(n: number, about: Partial<RouterAt> = {}): Promise<ClusterRouter> {
    const router = await (await this.router(n, about)).untilReady();
    this.api.set(slice('routers', { name: router.name, host: router.host }));
    return router;
  }

  async close(): Promise<void> {
    await this.#resources.disposeAsync();
  }
}
