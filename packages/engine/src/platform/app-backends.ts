/** Derives the router's backends from an application's services, without their instances. Pure. */
import { defined } from '@holdfast/base';
import type { BackendSpec, VersionSplit } from '@holdfast/router/config';
import { listeningServices, type App } from '@holdfast/spec';

/** A service with handoff has no sticky sessions, because its users always follow the owner table. */
export function backendsOf(
  app: App,
  splits?: ReadonlyMap<string, VersionSplit>,
): Omit<BackendSpec, 'servers'>[] {
  return listeningServices(app).map(({ name, health, stateful, isHttp2 }) => ({
    service: name,
    readyPath: health.ready,
    ...(health.check === undefined ? {} : { hasTcpCheck: true }),
    ...defined({ checkMs: health.timeout, isHttp2, split: splits?.get(name) }),
    ...(stateful && {
      stateful: { key: stateful.key, idleMs: stateful.idle, ...(stateful.handoff ? { pins: false } : {}) },
    }),
  }));
}
