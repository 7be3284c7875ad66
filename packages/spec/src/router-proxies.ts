/** What the file says about the proxies in front of the router. Pure. */
import type { Router } from './model.ts';

/** Returns whether the file indicates that there is a proxy in front of the router. */
export function isProxied({ ingress, gateway, trustedProxies = [] }: Router): boolean {
  return ingress !== undefined || gateway !== undefined || trustedProxies.length > 0;
}

/**
 * Returns the further forwarding headers that the proxies set. Whoever lists a proxy vouches for the usual ones. An
 * ingress is known to set only the address and the protocol, and passes on the client's other headers.
 */
export function proxyHeaders({ trustedHeaders }: Router, hasIngress: boolean): readonly string[] {
  return trustedHeaders ?? (hasIngress ? [] : ['Forwarded', 'X-Forwarded-*']);
}
