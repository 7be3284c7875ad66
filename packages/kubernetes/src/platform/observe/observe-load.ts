/**
 * Samples the load of services that scale by sessions or requests. Holdfast scales these itself, because a
 * HorizontalPodAutoscaler has neither metric.
 */
import { defined } from '@holdfast/base';
import type { InstanceObservation, Observation } from '@holdfast/engine/platform';
import {
  scalesByStickySessions,
  scalesByTraffic,
  type InstanceLoad,
  type LoadSampler,
} from '@holdfast/engine/watchers';
import type { App, Service } from '@holdfast/spec';
import type { RouterStates } from '../routers/router-states.ts';
import type { Pod } from './kinds.ts';

export interface LoadInput {
  readonly app: App;
  readonly instances: readonly InstanceObservation[];
  /** The routers that receive traffic. */
  readonly routers: readonly Pod[];
  readonly states: RouterStates;
  readonly looks: LoadSampler;
}

/** Returns the latest sample, or undefined if no service scales by sessions or requests. */
export async function observeLoad(input: LoadInput): Promise<Observation['load']> {
  const followers = input.app.services.filter(scalesByTraffic);
  if (followers.length === 0) return undefined;
  return input.looks.newest(async () => {
    const served = await servedRequests(input);
    if (served === undefined) return undefined;
    const looked = followers.map((service) => sampleService(service, input, served));
    return { instances: new Map((await Promise.all(looked)).flat()) };
  });
}

/** Returns each instance's request count summed over all routers, or undefined unless every router responds. */
async function servedRequests({ routers, states }: LoadInput): Promise<Map<string, number> | undefined> {
  const reported = await Promise.all(routers.map((router) => states.state(router)));
  if (reported.length === 0 || reported.includes(undefined)) return undefined;
  const served = new Map<string, number>();
  for (const { name, served: count = 0 } of reported.flatMap((state) =>
    Object.values(state?.services ?? {}).flatMap(({ servers }) => servers),
  ))
    served.set(name, (served.get(name) ?? 0) + count);
  return served;
}

async function sampleService(
  service: Service,
  { instances, states }: LoadInput,
  served: ReadonlyMap<string, number>,
): Promise<[string, InstanceLoad][]> {
  const own = instances.filter((one) => one.service === service.name && one.state === 'ready');
  const loads = own.map(async ({ id, incarnation, session }): Promise<[string, InstanceLoad]> => {
    const sessions =
      session?.answer?.sessions ??
      (scalesByStickySessions(service) ? await states.users(service.name, id) : undefined);
    return [incarnation, defined({ requests: served.get(id), sessions })];
  });
  return Promise.all(loads);
}
