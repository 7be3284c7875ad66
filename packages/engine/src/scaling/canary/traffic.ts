/** The samples of both versions' traffic, and which of them count as evidence. Pure. */
import type { Histogram } from '@holdfast/base/metrics';

/** A request hangs once it has waited this many ms. */
export const HANG_MS = 5_000;
/** A sample is part of an outage if the old version's error rate is this far above its median. */
const OUTAGE = 0.05;
/** For this many ms around an outage, it matters which instance noticed first or reconnected last. */
const OUTAGE_EDGE_MS = 6_000;
const MOST_SAMPLES = 300;

export interface VersionTraffic {
  readonly requests: number;
  readonly errors: number;
  /** By how many the requests without a response have grown. It is negative when earlier ones are answered. */
  readonly unanswered: number;
  /** The same for the requests whose response has not ended. */
  readonly open: number;
  /** The requests whose client went away before the response had ended. */
  readonly abandoned: number;
  readonly latency: Histogram;
  /** The responses with success, a redirect and 4xx, by client group. Missing entries are 0. */
  readonly served: readonly number[];
  readonly redirected: readonly number[];
  readonly rejected: readonly number[];
}

export interface TrafficSample {
  /** In ms since the step was first watched. */
  readonly at: number;
  readonly stable: VersionTraffic;
  readonly canary: VersionTraffic;
  /** The controller knew that the database was down. */
  readonly isOutage?: boolean;
}

/** What stands in for the old version while it has no traffic. */
export interface Baseline {
  readonly traffic: VersionTraffic;
  /** The responses of both versions that were neither 4xx nor a redirect. */
  readonly servedPerSecond: number;
}

export const NO_TRAFFIC: VersionTraffic = {
  requests: 0,
  errors: 0,
  unanswered: 0,
  open: 0,
  abandoned: 0,
  latency: [],
  served: [],
  redirected: [],
  rejected: [],
};

export function combined(parts: readonly VersionTraffic[]): VersionTraffic {
  const sum = { ...NO_TRAFFIC, latency: [], served: [], redirected: [], rejected: [] };
  for (const part of parts) {
    sum.requests += part.requests;
    sum.errors += part.errors;
    sum.unanswered += part.unanswered;
    sum.open += part.open;
    sum.abandoned += part.abandoned;
    addTo(sum.latency, part.latency);
    addTo(sum.served, part.served);
    addTo(sum.redirected, part.redirected);
    addTo(sum.rejected, part.rejected);
  }
  return sum;
}

function addTo(sums: number[], counts: readonly number[]): void {
  for (let at = 0; at < counts.length; at += 1) sums[at] = (sums[at] ?? 0) + (counts[at] ?? 0);
}

/** Samples in which nothing happened are not kept, so that silence cannot push failures out. */
export function withSample(
  samples: readonly TrafficSample[],
  sample: TrafficSample,
): readonly TrafficSample[] {
  const isEmpty = [sample.stable, sample.canary].every(
    ({ requests, errors, unanswered, open, abandoned }) =>
      requests + errors + abandoned === 0 && unanswered === 0 && open === 0,
  );
  return isEmpty && sample.isOutage !== true ? samples : [...samples, sample].slice(-MOST_SAMPLES);
}

/**
 * Leaves as `unanswered` and `open` only the requests that hang. The routers just count how many there are, so these are
 * the ones below which that number has never fallen again.
 */
export function withHangs(samples: readonly TrafficSample[], now: number): TrafficSample[] {
  const settle = (version: 'stable' | 'canary'): VersionTraffic[] => {
    const endedLater = { unanswered: 0, open: 0 };
    const newestFirst = samples.toReversed().map(({ at, [version]: traffic }) => {
      const hanging = (kind: keyof typeof endedLater): number => {
        const left = traffic[kind] - endedLater[kind];
        endedLater[kind] = Math.max(0, -left);
        return now - at < HANG_MS ? 0 : Math.max(0, left);
      };
      return { ...traffic, unanswered: hanging('unanswered'), open: hanging('open') };
    });
    return newestFirst.toReversed();
  };
  const stable = settle('stable');
  const canary = settle('canary');
  return samples.map((one, at) => ({
    ...one,
    stable: stable[at] ?? NO_TRAFFIC,
    canary: canary[at] ?? NO_TRAFFIC,
  }));
}

export function withoutOutages(samples: readonly TrafficSample[]): TrafficSample[] {
  const rates = samples
    .filter(({ stable }) => stable.requests > 0)
    .map(({ stable }) => stable.errors / stable.requests);
  const usual = rates.toSorted((a, b) => a - b)[Math.floor((rates.length - 1) / 2)] ?? 0;
  const outages = samples.filter(({ isOutage, stable: { errors, requests } }) => {
    const expected = usual * requests;
    return isOutage === true || errors - expected > Math.max(OUTAGE * requests, 3 * Math.sqrt(expected + 1));
  });
  return samples.filter(({ at }) => outages.every((outage) => Math.abs(outage.at - at) > OUTAGE_EDGE_MS));
}
