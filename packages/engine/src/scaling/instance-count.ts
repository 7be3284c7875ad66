import type { Service } from '@holdfast/spec';

/**
 * Returns a service's desired number of instances, within the file's bounds.
 * @param scale the manual overrides, by service
 */
export function instanceCount(service: Service, scale: Readonly<Record<string, number>>): number {
  const { min, max } = service.instances;
  return Math.min(max, Math.max(min, scale[service.name] ?? min));
}
