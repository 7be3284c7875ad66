/** Describes a machine's instances in the router's terms. Pure. */
import type { BackendSpec } from '@holdfast/router/config';
import { versionsOf, type RoutedInstance, type ServiceVersions } from '@holdfast/router/plan';
import type { InstanceObservation } from './observation.ts';

/** Returns those of a service that may have a server in the router. */
export function routedInstances(
  service: string,
  instances: readonly InstanceObservation[],
): (RoutedInstance & { readonly revision: string })[] {
  return instances
    .filter((instance) => instance.service === service)
    .flatMap(({ id: name, state, template: revision }) =>
      state === 'ready' || state === 'unready' || state === 'leaving' ? [{ name, state, revision }] : [],
    );
}

export function routedVersions(
  backends: readonly Omit<BackendSpec, 'servers'>[],
  instances: readonly InstanceObservation[],
): ServiceVersions {
  return versionsOf(backends, (service) => routedInstances(service, instances));
}
