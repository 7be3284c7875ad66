/** What a router is told of the services of an application, without their instances. Pure. */
import { defined } from '../../../base/defined.ts';
import { listeningServices } from '../../../app/listening-services.ts';
import type { App } from '../../../app/model.ts';
import type { BackendSpec } from './router-spec.ts';

/** Users of a service that hands sessions over follow the table, and have no pins. */
export function backendsOf(app: App): Omit<BackendSpec, 'servers'>[] {
  return listeningServices(app).map(({ name, health, stateful }) => ({
    service: name,
    readyPath: health.ready,
    ...defined({ checkMs: health.timeout }),
    ...(stateful && {
      stateful: { key: stateful.key, idleMs: stateful.idle, ...(stateful.handoff ? { pins: false } : {}) },
    }),
  }));
}
