/**
 * Decides from the agents' news which server a session uses, and whether it may send a statement there now. Pure.
 *
 * The fence: a statement goes to the primary only under a grant of its agent. Without one, sessions wait. They are cut only when another
 * server has the role, so a slow agent costs time but no connection.
 */
import { isUsable } from './news-feed.ts';
import type { Access, News, Role } from './news.ts';

/** What the proxy knows about one server. */
export interface Route {
  readonly host: string;
  news: News | undefined;
  /** Until when the news counts as confirmed. For the primary, this is its grant. */
  confirmedUntil: number;
  /** Since when the agent owes a response. */
  askedAt: number | undefined;
  /** After a failed connection, no new one is tried before this time. */
  retryAt: number;
  sessions: number;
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
  const { news } = route;
  if (news === undefined) return { cut: 'its server is no longer part of the database' };
  const key = OWN_ACCESS[role];
  if (key !== undefined && news[key] !== 'closed')
    return asSecondary(routes, route, { role, access: news[key] }, now);
  if (news.primary === 'closed') return { cut: 'its server has lost its role' };
  const verdict = verdictFor(news.primary, route.confirmedUntil > now);
  const hasBetter =
    verdict === 'use' && key !== undefined && routes.some((one) => takesSessions(one, key, now));
  return hasBetter ? 'improve' : verdict;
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
export function isOneOfSeveral({ news }: Route, role: Role): boolean {
  const key = OWN_ACCESS[role];
  return key !== undefined && news !== undefined && news[key] !== 'closed';
}

function verdictFor(access: Access, isConfirmed: boolean): Verdict {
  if (!isConfirmed || !isUsable(access)) return 'wait';
  return access === 'draining' ? 'finish' : 'use';
}

/** Returns for how many failover timeouts the agent has owed a response. */
function silenceOf({ askedAt, news }: Route, now: number): number {
  return askedAt === undefined || news === undefined ? 0 : (now - askedAt) / news.timeout;
}

function takesSessions(route: Route, key: 'coWriter' | 'replica', now: number): boolean {
  return route.news?.[key] === 'open' && route.retryAt <= now && silenceOf(route, now) < LEAVE;
}

/** Returns the server for a session that has none. Reads and co-writers' sessions go to the primary if no other server takes them. */
export function choose(routes: readonly Route[], role: Role, now: number): Route | undefined {
  const key = OWN_ACCESS[role];
  const own = key === undefined ? [] : routes.filter((route) => takesSessions(route, key, now));
  if (own.length > 0) return own.reduce((least, route) => (route.sessions < least.sessions ? route : least));
  // A co-writer that is the primary too must not get back the sessions that it drains.
  const isOpen = ({ news, retryAt }: Route): boolean =>
    news?.primary === 'open' &&
    retryAt <= now &&
    (key === undefined || !['draining', 'paused'].includes(news[key]));
  const primaries = routes.filter(isOpen);
  return (
    primaries.find((route) => route.confirmedUntil > now) ??
    primaries.find((route) => silenceOf(route, now) < LEAVE)
  );
}

/**
 * Closes the servers that `route` has replaced as the primary, whose own agents may hang. A lease that was lost starts at a low epoch
 * again, so a valid grant also outranks one that has expired.
 */
export function closeReplaced(routes: readonly Route[], route: Route, now: number): void {
  const { news, confirmedUntil } = route;
  if (news === undefined || !isUsable(news.primary)) return;
  for (const other of routes) {
    if (other.news === undefined || other.news.run === news.run || other.news.primary === 'closed') continue;
    if (other.news.epoch < news.epoch || (confirmedUntil > now && other.confirmedUntil <= now))
      other.news = { ...other.news, primary: 'closed' };
  }
}
