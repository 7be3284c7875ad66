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
  /** The same for the account that spreads reads. */
  refusesSpreadUntil: number;
  sessions: number;
  /** How many of the clients' commands it has. */
  running: number;
  /** It has not passed the read barrier in time. */
  isBehind: boolean;
}

export function newRoute(host: string, update?: RoutingUpdate): Route {
  return {
    host,
    update,
    leasedUntil: 0,
    confirmedUntil: 0,
    askedAt: undefined,
    retryAt: 0,
    refusesSpreadUntil: 0,
    sessions: 0,
    running: 0,
    isBehind: false,
  };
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

/** Returns what a server offers to a role other than by being the primary. */
function ownAccess({ update }: Route, role: Role): Access {
  if (update === undefined || role === 'primary') return 'closed';
  return role === 'writes' ? update.coWriter : (update.currentReplica ?? update.replica);
}

/** Returns whether reads must pass the read barrier there. The primary has every acknowledged write, unless other servers write too. */
export function needsBarrier({ update }: Route): boolean {
  if (update?.currentReplica === undefined) return false;
  return update.currentReplica !== 'closed' || update.coWriter !== 'closed';
}

export function verdictOf(routes: readonly Route[], route: Route, role: Role, now: number): Verdict {
  const { update } = route;
  if (update === undefined) return { cut: 'its server is no longer part of the database' };
  if (isOneOfSeveral(route, role)) return asSecondary(routes, route, role, now);
  const standing = standingOf(routes, route, now);
  if (standing === 'replaced') return { cut: 'its server has lost its role' };
  const verdict = verdictFor(update.primary, standing === 'sole' && route.leasedUntil > now);
  const hasBetter = verdict === 'use' && routes.some((one) => takesSessions(one, role, now));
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

/** The barrier keeps reads current, and Galera itself keeps writers apart, so the agent's silence only suggests that the server hangs too. */
function asSecondary(routes: readonly Route[], route: Route, role: Role, now: number): Verdict {
  const silence = silenceOf(route, now);
  if (silence < LEAVE) {
    const verdict = verdictFor(ownAccess(route, role), route.confirmedUntil > now);
    const hasBetter = verdict === 'use' && lags(route, role) && choose(routes, role, now) !== undefined;
    return hasBetter ? 'improve' : verdict;
  }
  if (choose(routes, role, now) === undefined) return 'wait';
  return silence < CUT ? 'finish' : { cut: "its server's agent does not respond" };
}

/** Returns whether other sessions of the role may be on other servers. */
export function isOneOfSeveral(route: Route, role: Role): boolean {
  return ownAccess(route, role) !== 'closed';
}

function lags(route: Route, role: Role): boolean {
  return role === 'reads' && route.isBehind;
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

function takesSessions(route: Route, role: Role, now: number): boolean {
  const isAvailable = route.retryAt <= now && !isSilent(route, now) && !lags(route, role);
  return isAvailable && ownAccess(route, role) === 'open';
}

/** Returns the server for a session that has none. Reads and co-writers' sessions go to the primary if no other server takes them. */
export function choose(routes: readonly Route[], role: Role, now: number): Route | undefined {
  const own = routes.filter((route) => takesSessions(route, role, now));
  if (own.length > 0) return own.reduce((least, route) => (route.sessions < least.sessions ? route : least));
  // A co-writer that is the primary too must not get back the sessions that it drains.
  const isOpen = (route: Route): boolean =>
    route.update?.primary === 'open' &&
    route.retryAt <= now &&
    !['draining', 'paused'].includes(ownAccess(route, role));
  const primaries = routes.filter((route) => isOpen(route) && standingOf(routes, route, now) === 'sole');
  return (
    primaries.find((route) => route.leasedUntil > now) ?? primaries.find((route) => !isSilent(route, now))
  );
}
