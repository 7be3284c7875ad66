/** The rules for volumes that both platforms share. Pure. */
import type { App, Service, Volume } from './model.ts';

/** Returns whether each instance has a volume of its own, and so a fixed number that starts at 1. */
export function hasOwnVolumes({ volumes = {} }: Service): boolean {
  return Object.values(volumes).some(({ perInstance }) => perInstance === true);
}

/**
 * Returns whether instances on different nodes may use a volume at once. They cannot if it belongs to one instance, or
 * to one service that never has two instances.
 */
export function isUsedByMany({ services }: Pick<App, 'services'>, volume: Volume): boolean {
  if (volume.perInstance) return false;
  const [only, ...others] = services.filter(({ name }) => volume.services.includes(name));
  return others.length > 0 || only?.instances.max !== 1 || only.strategy !== 'recreate';
}

/**
 * Returns whether a restore stops a service before it swaps its files. Such a program may hold them open, and write them once more as
 * it exits. A HorizontalPodAutoscaler would not bring a service back from no instances.
 */
export function stopsForRestore(service: Service): boolean {
  const { cpu, memory } = service.instances;
  return (service.strategy === 'recreate' || hasOwnVolumes(service)) && (cpu ?? memory) === undefined;
}
