/** Scales services by their observed load. It keeps the autoscaler's memory between reconciliations. */
import type { Observation } from '../platform/observation.ts';
import { instanceCount } from '../scaling/instance-count.ts';
import type { ScaleRecommendation } from '../scaling/load.ts';
import { scaleByLoad, type ScaledService, type AutoscalerState } from '../scaling/autoscaler.ts';
import type { Desired } from './desired.ts';

export class LoadScaling {
  #memory: AutoscalerState = { needs: {} };

  /** Returns the counts that should change, by service. */
  follow(desired: Desired, { load, instances }: Observation): Readonly<Record<string, ScaleRecommendation>> {
    const { active } = desired;
    if (load === undefined || active === undefined) return {};
    const isAwaited = desired.latest !== active && desired.refused === undefined;
    const services = active.app.services.map((service): ScaledService => {
      const own = instances.filter((instance) => instance.service === service.name);
      return {
        service,
        count: instanceCount(service, desired.scale),
        ids: own.map(({ incarnation }) => incarnation),
        isReleased: isAwaited || own.some(({ template }) => template !== active.templates[service.name]),
      };
    });
    const { memory, changes } = scaleByLoad(this.#memory, load, services);
    this.#memory = memory;
    return changes;
  }
}
