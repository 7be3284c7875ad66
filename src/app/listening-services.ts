import type { App, Service } from './model.ts';

/** Returns the services that can receive requests, which are all except workers. */
export function listeningServices({ services }: Pick<App, 'services'>): Service[] {
  return services.filter(({ isWorker }) => isWorker !== true);
}
