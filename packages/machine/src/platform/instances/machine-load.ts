/** Samples the load of the autoscaled services on a machine. */
import { availableParallelism } from 'node:os';
import { defined } from '@holdfast/base';
import { RouterUnreachable } from '@holdfast/base/haproxy';
import { CpuReader } from '@holdfast/base/processes';
import type { InstanceObservation, Observation, RouterObservation } from '@holdfast/engine/platform';
import {
  isAutoscaled,
  LoadSampler,
  scalesByStickySessions,
  type InstanceLoad,
} from '@holdfast/engine/watchers';
import type { App, Service } from '@holdfast/spec';

export interface LoadSources {
  /** Returns the number of sticky sessions on each instance of a service. */
  readonly pinsOf: (service: string) => Promise<Readonly<Record<string, number>>>;
  /** Returns the time in ms on a monotonic clock. */
  readonly now: () => number;
}

export class MachineLoad {
  readonly #sources: LoadSources;
  readonly #sampler: LoadSampler;
  readonly #cpu = new CpuReader();

  constructor(sources: LoadSources) {
    this.#sources = sources;
    this.#sampler = new LoadSampler(sources.now);
  }

  /** Returns the latest sample, or undefined if no service is autoscaled. */
  async observe(
    { services }: App,
    instances: readonly InstanceObservation[],
    router: RouterObservation,
  ): Promise<Observation['load']> {
    const followers = services.filter(isAutoscaled);
    if (followers.length === 0) return undefined;
    const ready = instances.filter(({ state }) => state === 'ready');
    return this.#sampler.newest(async () => {
      // Without the router all instances are idle, which says nothing about demand.
      if (router.state !== 'ready') return undefined;
      try {
        const looked = followers.map((service) => this.#sample(service, ready, router));
        return {
          instances: new Map((await Promise.all(looked)).flat()),
          cpus: availableParallelism(),
        };
      } catch (error) {
        if (error instanceof RouterUnreachable) return undefined;
        throw error;
      }
    });
  }

  async #sample(
    service: Service,
    ready: readonly InstanceObservation[],
    router: RouterObservation,
  ): Promise<[string, InstanceLoad][]> {
    const { name, instances: limits } = service;
    const own = ready.filter((instance) => instance.service === name);
    const used = limits.cpu === undefined ? undefined : this.#cpu.read(own.flatMap(({ pid }) => pid ?? []));
    const pins = scalesByStickySessions(service) ? await this.#sources.pinsOf(name) : {};
    return own.map(({ id, pid = 0, incarnation, session }) => {
      const served = router.backends[name]?.servers.find((server) => server.name === id)?.served;
      const sessions = session?.answer?.sessions ?? pins[id];
      return [incarnation, defined({ cpu: used && 1000 * (used.get(pid) ?? 0), requests: served, sessions })];
    });
  }
}
