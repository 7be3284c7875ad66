/** Builds the App annotations that hold manual overrides from `scale`, `restart` and `rollout`. Pure. */
import { nextMaintenance } from '@holdfast/engine/platform';
import { requireService, requireWithinBounds, type RolloutRequests } from '@holdfast/engine/status';
import type { App } from '@holdfast/spec';
import {
  maintenanceOf,
  recreateRequestsOf,
  restartsOf,
  scaleOf,
  type ScaleOverride,
  rolloutRequestsOf,
} from './config-map-state-store.ts';
import { ANNOTATIONS } from '../objects/names.ts';
import type { AppObject } from '../observe/kinds.ts';

type Annotations = Readonly<Record<string, string>>;

/**
 * @param app the App's parsed spec
 * @throws UserError for an unknown service or a count outside its bounds
 */
export function scaleAnnotations(
  object: AppObject,
  app: App,
  counts: Readonly<Record<string, number>>,
): Annotations {
  const desired = { ...scaleOf(object, [app]), ...counts };
  const overrides = Object.entries(desired).map(([name, count]): [string, ScaleOverride] => [
    name,
    { count, ...requireWithinBounds(app, name, count) },
  ]);
  return { [ANNOTATIONS.scale]: JSON.stringify(Object.fromEntries(overrides)) };
}

/**
 * @param recreate the id of the request, for a restart without overlap
 * @throws UserError for an unknown service
 */
export function restartAnnotations(
  object: AppObject,
  app: App,
  service: string,
  recreate?: string,
): Annotations {
  const { name } = requireService(app, service);
  const before = restartsOf(object);
  const requests = { ...recreateRequestsOf(object)?.restarts, [name]: recreate };
  return {
    [ANNOTATIONS.restarts]: JSON.stringify({ ...before, [name]: (before[name] ?? 0) + 1 }),
    ...(recreate !== undefined && { [ANNOTATIONS.recreateRestarts]: JSON.stringify(requests) }),
  };
}

export function rolloutAnnotations(object: AppObject, requests: RolloutRequests): Annotations {
  return { [ANNOTATIONS.rollout]: JSON.stringify({ ...rolloutRequestsOf(object), ...requests }) };
}

export function maintenanceAnnotations(
  object: AppObject,
  isOn: boolean,
  context: Parameters<typeof nextMaintenance>[2],
): Readonly<Record<string, string | null>> {
  const next = nextMaintenance(maintenanceOf(object), isOn, context);
  return { [ANNOTATIONS.maintenance]: next === undefined ? null : JSON.stringify(next) };
}
