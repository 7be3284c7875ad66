/**
 * Outlier detection: finds the instances of a service that are ready, but fail their requests while the others succeed.
 * See `docs/internals/decisions/0080-failing-instances.md`. Pure.
 *
 * Requests are compared in windows. An instance that fails in one is suspected, and gets half a share in the next. If it
 * fails again, it is ejected for a while, and is then a suspect once more.
 *
 * Invariants: at most half of the instances that could take a request are ejected, so the last one never is. Only
 * instances that HAProxy balances over are ejected, which leaves out those of a canary and of a stateful service.
 */
import { restartDelay, type Backoff } from '@holdfast/base';
import { total } from '@holdfast/base/metrics';
import type { ObservedBackend } from './runtime/haproxy-router.ts';
import type { ObservedServer } from './runtime/runtime-replies.ts';

/** The bounds of a window, in ms. Within them it ends at this many requests for each instance. */
const WINDOW = { least: 1_500, most: 60_000, requests: 10 };
/** An instance with fewer requests in a window is not judged. */
const LEAST_REQUESTS = 5;
/** An outlier fails at least this part of its requests, and at least twice the part that the others fail. */
const LEAST_FAILING = 0.25;
/** The z-score from which a difference is not put down to chance. */
const SIGNIFICANT = 3;
/** If the remaining instances fail this part of their requests, the cause is not in the ejected ones. */
const ALL_FAILING = 0.5;
const EJECTION: Backoff = { first: 15_000, most: 120_000 };

interface Counts {
  readonly requests: number;
  readonly successes: number;
}

interface Suspect {
  /** How often the suspicion was confirmed. */
  readonly strikes: number;
  /** When its ejection ends, in ms. */
  readonly until: number;
}

/** What is remembered of one service. The maps are by `keyOf`. */
export interface OutlierState {
  /** When the window began, in ms, and the counters at that time. */
  readonly since: number;
  readonly counters: ReadonlyMap<string, Counts>;
  readonly suspects: ReadonlyMap<string, Suspect>;
}

export interface Outliers {
  readonly state: OutlierState;
  readonly failing: readonly { readonly instance: string; readonly isEjected: boolean }[];
  /** The weights to change, by instance. */
  readonly weights: ReadonlyMap<string, number>;
}

/** An instance that is started again has the same name, but another id or port. */
const keyOf = ({ name, id, port }: ObservedServer): string => `${name}/${id}/${port}`;

/** @param now in ms on a monotonic clock */
export function findOutliers(
  before: OutlierState | undefined,
  backend: ObservedBackend,
  now: number,
): Outliers {
  const isStateful = backend.epoch !== undefined;
  const group = backend.servers.filter(
    ({ up, admin, configuredWeight }) => up && admin === 'ready' && (isStateful || configuredWeight > 0),
  );
  const mostEjected = isStateful ? 0 : Math.floor(group.length / 2);
  const ejectedOf = ({ suspects }: OutlierState): ObservedServer[] =>
    group.filter((server) => (suspects.get(keyOf(server))?.until ?? now) > now).slice(0, mostEjected);
  const state =
    before === undefined ? begun(group, new Map(), now) : judged(before, group, ejectedOf(before), now);
  const ejected = ejectedOf(state);
  const serving = group.filter((server) => !ejected.includes(server));
  const isSuspect = (server: ObservedServer): boolean => state.suspects.has(keyOf(server));
  const weightOf = (server: ObservedServer): number => {
    if (ejected.includes(server)) return 0;
    const isFavoured =
      !isStateful && serving.includes(server) && !isSuspect(server) && serving.some(isSuspect);
    return server.configuredWeight * (isFavoured ? 2 : 1);
  };
  return {
    state,
    failing: group
      .filter((server) => (state.suspects.get(keyOf(server))?.strikes ?? 0) > 0)
      .map((server) => ({ instance: server.name, isEjected: ejected.includes(server) })),
    weights: new Map(
      backend.servers.filter((one) => one.weight !== weightOf(one)).map((one) => [one.name, weightOf(one)]),
    ),
  };
}

function begun(
  group: readonly ObservedServer[],
  suspects: OutlierState['suspects'],
  now: number,
): OutlierState {
  const counters = group.map(
    (server) => [keyOf(server), { requests: server.allSessions, successes: server.successes }] as const,
  );
  return { since: now, counters: new Map(counters), suspects };
}

/** Ends the window if it is complete. */
function judged(
  before: OutlierState,
  group: readonly ObservedServer[],
  ejected: readonly ObservedServer[],
  now: number,
): OutlierState {
  const suspects = new Map([...before.suspects].filter(([key]) => group.some((one) => keyOf(one) === key)));
  const window = group
    .filter((server) => !ejected.includes(server))
    .map((server) => {
      const first = before.counters.get(keyOf(server));
      const requests = server.allSessions - (first?.requests ?? 0);
      const successes = Math.min(requests, server.successes - (first?.successes ?? 0));
      return { key: keyOf(server), requests, successes, isNew: first === undefined };
    });
  // HAProxy counts from zero after a reload, and the counters of an instance that has joined cover another time.
  if (window.some(({ isNew, successes }) => isNew || successes < 0)) return begun(group, suspects, now);
  const all = sum(window);
  const age = now - before.since;
  const isFull = all.requests >= WINDOW.requests * window.length;
  if (age < (isFull ? WINDOW.least : WINDOW.most)) return { ...before, suspects };
  if (all.requests >= LEAST_REQUESTS && failing(all) >= ALL_FAILING)
    for (const server of ejected) suspects.delete(keyOf(server));
  // A suspect that has only just returned is judged by a later window.
  for (const own of window.filter(({ requests }) => requests >= LEAST_REQUESTS || age >= WINDOW.most)) {
    const others = sum(window.filter((other) => other !== own));
    if (isOutlier(own, others)) suspects.set(own.key, struck(suspects.get(own.key), now));
    else suspects.delete(own.key);
  }
  return begun(group, suspects, now);
}

function struck(known: Suspect | undefined, now: number): Suspect {
  const strikes = known === undefined ? 0 : known.strikes + 1;
  return { strikes, until: now + restartDelay(strikes, EJECTION) };
}

/** The last condition is the two-proportion z-test. */
function isOutlier(own: Counts, others: Counts): boolean {
  if (Math.min(own.requests, others.requests) < LEAST_REQUESTS) return false;
  const pooled = failing(sum([own, others]));
  const deviation = Math.sqrt(pooled * (1 - pooled) * (1 / own.requests + 1 / others.requests));
  return (
    failing(own) >= Math.max(LEAST_FAILING, 2 * failing(others)) &&
    failing(own) - failing(others) >= SIGNIFICANT * deviation
  );
}

/** Whatever has not succeeded counts, so that an instance that hangs or closes its connections is found too. */
function failing({ requests, successes }: Counts): number {
  return 1 - successes / requests;
}

function sum(counts: readonly Counts[]): Counts {
  return {
    requests: total(counts.map(({ requests }) => requests)),
    successes: total(counts.map(({ successes }) => successes)),
  };
}
