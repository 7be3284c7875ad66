/** Derives the router's backends from an application's services, without their instances. Pure. */
import { defined } from '@holdfast/base';
import type { BackendSpec, VersionSplit } from '@holdfast/router/config';
import { listeningServices, type App, type Stateful } from '@holdfast/spec';

/** The router knows only the main port, so it leaves any other check to the platform. */
export function backendsOf(
  app: App,
  splits?: ReadonlyMap<string, VersionSplit>,
): Omit<BackendSpec, 'servers'>[] {
  return listeningServices(app).map(({ name, health, stateful, isHttp2 }) => ({
    service: name,
    readyPath: health.ready,
    ...((health.check ?? health.portName) === undefined ? {} : { hasTcpCheck: true }),
    ...defined({ checkMs: health.timeout, isHttp2, split: splits?.get(name) }),
    ...(stateful && { stateful: statefulSpec(stateful) }),
  }));
}

/** A service with handoff has no sticky sessions, because its users always follow the owner table. */
function statefulSpec({ key, idle, handoff, affinity }: Stateful): NonNullable<BackendSpec['stateful']> {
  return {
    key,
    idleMs: idle,
    ...(handoff && { pins: false }),
    ...(affinity === 'preferred' && { isPreferred: true }),
  };
}
