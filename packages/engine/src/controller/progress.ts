/** How far the active version of each service is rolled out. Pure. */
import type { Service } from '@holdfast/spec';
import type { RolloutObservation } from '../platform/observation.ts';
import { isHeld } from '../release/serving.ts';
import { instanceCount } from '../scaling/instance-count.ts';
import type { PhaseInput } from './phase.ts';

type Facts = Pick<PhaseInput, 'desired' | 'observed'>;

/** Kubernetes reports this for each workload. On a machine it follows from the instances. */
export function progressOf(service: Service, facts: Facts): Pick<RolloutObservation, 'state' | 'problem'> {
  const { desired, observed } = facts;
  const { name } = service;
  if (observed.rollouts !== undefined) return observed.rollouts[name] ?? { state: 'absent' };
  const staying = observed.instances.filter((one) => one.service === name && one.state !== 'leaving');
  const current = staying.filter(({ template }) => template === desired.active?.templates[name]);
  const failed = current.find((one) => one.failed && one.state !== 'ready');
  if (failed !== undefined && hasDatabase(facts))
    return {
      state: 'stuck',
      problem: `${failed.id}: ${failed.problem ?? failed.state}; see holdfast logs ${failed.id}`,
    };
  const ready = current.filter(({ state }) => state === 'ready').length;
  const count = countOf(service, facts);
  return ready >= count
    ? { state: 'complete' }
    : { state: 'changing', problem: `${ready} of ${count} ready` };
}

export function countOf(service: Service, { desired, observed }: Facts): number {
  const isStopped = isHeld(service, desired) || observed.stopped?.includes(service.name) === true;
  return isStopped ? 0 : instanceCount(service, desired.scale);
}

export function hasDatabase({ observed }: Facts): boolean {
  return ['none', 'ready'].includes(observed.database.state);
}
