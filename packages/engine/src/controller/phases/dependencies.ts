/** Decides the start order that `dependsOn` asks for, on both platforms. Pure. */
import type { Service } from '@holdfast/spec';
import { isHeld } from '../../release/serving.ts';
import type { PhaseInput } from '../phase.ts';

/**
 * Returns a service that must get a ready instance before `service` may start one. Any revision counts, so that a failing release
 * of one service does not keep the others from restarting. A worker that maintenance holds is not waited for.
 */
export function awaitedService(
  { dependsOn = [] }: Service,
  { desired, observed: { instances } }: Pick<PhaseInput, 'desired' | 'observed'>,
): string | undefined {
  const held = (desired.active ?? desired.latest).app.services.filter((one) => isHeld(one, desired));
  return dependsOn.find(
    (name) =>
      held.every((one) => one.name !== name) &&
      !instances.some(({ service, state }) => service === name && state === 'ready'),
  );
}
