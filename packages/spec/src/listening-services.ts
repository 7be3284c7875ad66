import type { App, Service, Stateful } from './model.ts';
import { hasOwnVolumes } from './volumes.ts';

/** Returns whether the router knows a service, which it does unless that is a worker or a TCP service. */
export function isRouted({ isWorker, isTcp }: Service): boolean {
  return isWorker !== true && isTcp !== true;
}

/** Returns the services that can receive HTTP requests. */
export function listeningServices({ services }: Pick<App, 'services'>): Service[] {
  return services.filter(isRouted);
}

/** Returns whether the router can divide a service's users between two versions that run side by side. */
export function canSplitUsers(service: Service): boolean {
  return isRouted(service) && service.strategy !== 'recreate' && !hasOwnVolumes(service);
}

/** Returns whether a service's users can only be served by the instance that has their session. */
export function ownsSessions(service: Service): service is Service & { readonly stateful: Stateful } {
  return service.stateful !== undefined && service.stateful.affinity !== 'preferred';
}
