/** Lists the routes and redirects, and decides what a request for the router itself gets. Pure. */
import type { Redirect, RequestMatch, Route } from '../../../app/model.ts';
import { byPath, byPrecedence, hostsOf } from '../../../app/request-match.ts';
import type { RouterSpec } from './router-spec.ts';

/** Several hosts have different routes for this path. */
export interface AmbiguousPath extends RequestMatch {
  readonly hosts: readonly string[];
}

export type RouteRule = (Route | Redirect | AmbiguousPath) & {
  /** Set if the rule applies only to requests for the router itself. */
  readonly isForOwnHost?: true;
};

/**
 * Returns the rules, of which the first that matches applies. A request for the router itself that no other rule
 * matches gets the host routes by their paths alone, so that ROUTER_URL and the address in `status` work.
 */
export function routeRules({
  routes,
  redirects = [],
}: Pick<RouterSpec, 'routes' | 'redirects'>): RouteRule[] {
  const ofHosts = routes.filter(({ host }) => host !== undefined).toSorted(byPath);
  const byPathAlone = [...Map.groupBy(ofHosts, ({ path }) => path)].map(([path, all]): RouteRule => {
    const [first] = all;
    const isSame = ({ service, stripPrefix }: Route): boolean =>
      service === first?.service && stripPrefix === first.stripPrefix;
    const target = first !== undefined && all.every(isSame) ? first : { path, hosts: hostsOf(all) };
    return { ...target, host: undefined, isForOwnHost: true };
  });
  return [...[...redirects, ...routes].toSorted(byPrecedence), ...byPathAlone];
}
