import { hasOwnVolumes, type Service } from '@holdfast/spec';
import type { InstanceObservation } from '../../platform/observation.ts';
import type { Waiting } from '../phase.ts';

/**
 * Suggests `strategy: recreate` when the only instance's successor fails beside it, as a program that locks its data does. Holdfast
 * does not try that by itself, because a release that is simply broken would then be an outage. Pure.
 * @param own the service's instances
 */
export function recreateHint(service: Service, own: readonly InstanceObservation[]): Waiting[] {
  if (service.instances.max > 1 || service.strategy !== undefined || hasOwnVolumes(service)) return [];
  const serving = own.find(({ state }) => state === 'ready');
  if (serving === undefined || !own.some(({ failed, template }) => failed && template !== serving.template))
    return [];
  const reason = `${serving.id} keeps running until its successor is ready; if the two cannot run at once, set strategy: recreate`;
  return [{ part: service.name, reason }];
}
