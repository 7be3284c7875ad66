import { hostsOf } from '@holdfast/router/options';
import type { App } from './model.ts';

/** Returns the hosts of the routes, followed by those that are only redirected. */
export function publicHosts({ routes, router }: Pick<App, 'routes' | 'router'>): string[] {
  return [...new Set([...hostsOf(routes), ...hostsOf(router.redirects ?? [])])];
}
