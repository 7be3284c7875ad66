/**
 * Decides from the agents' updates which server a session uses, and whether it may send a statement there now. Pure.
 *
 * The fence: a statement goes to the primary only under a write lease from its agent. Without one, sessions wait. They are cut only when another
 * server has the role, so a slow agent costs time but no connection.
 */
import { isUsable } from './update-feed.ts';
import type { Access, RoutingUpdate, Role } from './routing-update.ts';

/** What the proxy knows about one server. */
export interface Route {
  readonly host: string;
  update: RoutingUpdate | undefined;
  /** Until when the server may be used as the primary, and until when as a replica or a co-writer. */
  leasedUntil: number;
  confirmedUntil: number;
  /** Since when the agent owes a response. */
  askedAt: number | undefined;
  /** After a failed connection, no new one is tried before this time. */
  retryAt: number;
  sessions: number;
}

export function newRoute(host: string, update?: RoutingUpdate): Route {
  return { host, update, leasedUntil: 0, confirmedUntil: 0, askedAt: undefined, retryAt: 0, sessions: 0 };
}

export type Verdict =
  | 'use'
  /** It may be used, but a session that moves freely has a better server. */
  | 'improve'
  /** Only open work may go on. */
  | 'finish'
  | 'wait'
  | { readonly cut: string };

/** A replica's or co-writer's sessions leave after its agent has not responded for this many failover timeouts, and are cut after `CUT`. */
const LEAVE = 1;
const CUT = 3;

const OWN_ACCESS = { writes: 'coWriter', reads: 'replica', primary: undefined } as const;

export function verdictOf(routes: readonly Route[], route: Route, role: Role, now: number): Verdict {
  const { update } = route;
  if (update === undefined) return { cut: 'its server is no longer part of the database' };
  const key = OWN_ACCESS[role];
  if (key !== undefined && update[key] !== 'closed')
    return asSecondary(routes, route, { role, access: update[key] }, now);
  const standing = standingOf(routes, route, now);
  if (standing === 'replaced') return { cut: 'its server has lost its role' };
  const verdict = verdictFor(update.primary, standing === 'sole' && route.leasedUntil > now);
  const hasBetter =
    verdict === 'use' && key !== undefined && routes.some((one) => takesSessions(one, key, now));
  return hasBetter ? 'improve' : verdict;
}

/**
 * Compares a server's claim to be the primary with the others', because an agent that hangs or is cut off never withdraws its own. The
 * later epoch wins while its agent responds. A new database begins at a low epoch, so a valid write lease also wins over an agent that is silent.
 */
function standingOf(routes: readonly Route[], route: Route, now: number): 'sole' | 'contested' | 'replaced' {
  const { update } = route;
  if (update === undefined || update.primary === 'closed') return 'replaced';
  let isContested = false;
  for (const other of routes) {
    const rival = rivalUpdate(other, update, now);
    if (rival === undefined) continue;
    if (rival.epoch > update.epoch || outlasts(other, route, now)) return 'replaced';
    isContested ||= rival.epoch === update.epoch && isUsable(rival.primary);
  }
  return isContested ? 'contested' : 'sole';
}

function outlasts(other: Route, route: Route, now: number): boolean {
  return other.leasedUntil > now && isSilent(route, now);
}

function rivalUpdate(other: Route, own: RoutingUpdate, now: number): RoutingUpdate | undefined {
  const { update } = other;
  const isRival = update !== undefined && update.primary !== 'closed' && update.run !== own.run;
  return isRival && !isSilent(other, now) ? update : undefined;
}

/** Reads may be stale anyway, and Galera itself keeps writers apart, so the agent's silence only suggests that the server hangs too. */
function asSecondary(
  routes: readonly Route[],
  route: Route,
  { role, access }: { readonly role: Role; readonly access: Access },
  now: number,
): Verdict {
  const silence = silenceOf(route, now);
  if (silence < LEAVE) return verdictFor(access, route.confirmedUntil > now);
  if (choose(routes, role, now) === undefined) return 'wait';
  return silence < CUT ? 'finish' : { cut: "its server's agent does not respond" };
}

/** Returns whether other sessions of the role may be on other servers. */
export function isOneOfSeveral({ update }: Route, role: Role): boolean {
  const key = OWN_ACCESS[role];
  return key !== undefined && update !== undefined && update[key] !== 'closed';
}

function verdictFor(access: Access, isConfirmed: boolean): Verdict {
  if (!isConfirmed || !isUsable(access)) return 'wait';
  return access === 'draining' ? 'finish' : 'use';
}

/** Returns for how many failover timeouts the agent has owed a response. */
function silenceOf({ askedAt, update }: Route, now: number): number {
  return askedAt === undefined || update === undefined ? 0 : (now - askedAt) / update.timeout;
}

export function isSilent(route: Route, now: number): boolean {
  return silenceOf(route, now) >= LEAVE;
}

function takesSessions(route: Route, key: 'coWriter' | 'replica', now: number): boolean {
  return route.update?.[key] === 'open' && route.retryAt <= now && !isSilent(route, now);
}

/** Returns the server for a session that has none. Reads and co-writers' sessions go to the primary if no other server takes them. */
export function choose(routes: readonly Route[], role: Role, now: number): Route | undefined {
  const key = OWN_ACCESS[role];
  const own = key === undefined ? [] : routes.filter((route) => takesSessions(route, key, now));
  if (own.length > 0) return own.reduce((least, route) => (route.sessions < least.sessions ? route : least));
  // A co-writer that is the primary too must not get back the sessions that it drains.
  const isOpen = ({ update, retryAt }: Route): boolean =>
    update?.primary === 'open' &&
    retryAt <= now &&
    (key === undefined || !['draining', 'paused'].includes(update[key]));
  const primaries = routes.filter((route) => isOpen(route) && standingOf(routes, route, now) === 'sole');
  return (
    primaries.find((route) => route.leasedUntil > now) ?? primaries.find((route) => !isSilent(route, now))
  );
}
