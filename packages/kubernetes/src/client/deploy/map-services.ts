import type { AppSpec, ServiceSpec } from '@holdfast/spec';

/** Returns the services of a spec, each replaced by what `change` returns for it. */
export function mapServices(
  services: AppSpec['services'],
  change: (service: ServiceSpec, name: string) => ServiceSpec,
): AppSpec['services'] {
  return Object.fromEntries(Object.entries(services).map(([name, service]) => [name, change(service, name)]));
}
