/**
 * Judges whether a new version is worse than the old one, from samples that were taken of both at the same time. Pure.
 * docs/internals/decisions/0072-canaries-by-user.md gives the reasons for the method.
 */
import { LATENCY_BOUNDS, percentile, sumOf, total, type Histogram } from '../../base/latency-buckets.ts';

/** The time between two samples, in ms. */
export const SAMPLE_MS = 2_000;
/** A version is judged only after this many requests. */
export const LEAST_REQUESTS = 100;
/** A warm-up, or a slower recovery from an outage, is forgiven for this many consecutive samples. */
const INCIDENT = 5;
/** The chance of so large a difference between equal versions is at most e to the minus this. */
const EVIDENCE = { proof: 12, suspicion: 3 } as const;
/** The share of the new version's requests by which it must be worse. */
const MARGIN = { errors: 0.01, slow: 0.1 } as const;
/** A response is slow if it takes twice the old version's p95, and at least this many ms more. */
const NOTICEABLE_MS = 50;
/** A sample is part of an outage if the old version's error rate is this far above its median. */
const OUTAGE = 0.05;

export interface VersionTraffic {
  readonly requests: number;
  readonly errors: number;
  readonly latency: Histogram;
}

export interface TrafficSample {
  readonly stable: VersionTraffic;
  readonly canary: VersionTraffic;
}

export interface Comparison extends TrafficSample {
  /** Why the new version is worse, with the figures. */
  readonly worse: string | undefined;
  /** Whether the latest samples look worse, or show an outage, so that the step must not end yet. */
  readonly isInDoubt: boolean;
}

export function combined(samples: readonly TrafficSample[]): TrafficSample {
  const sum = (parts: readonly VersionTraffic[]): VersionTraffic => ({
    requests: total(parts.map(({ requests }) => requests)),
    errors: total(parts.map(({ errors }) => errors)),
    latency: sumOf(parts.map(({ latency }) => latency)),
  });
  return {
    stable: sum(samples.map(({ stable }) => stable)),
    canary: sum(samples.map(({ canary }) => canary)),
  };
}

/** @param all oldest first, each with requests to both versions */
export function compareVersions(all: readonly TrafficSample[]): Comparison {
  const samples = withoutOutages(all);
  const { stable, canary } = combined(samples);
  const p95 = percentile(stable.latency, 95);
  const fastBuckets =
    1 + LATENCY_BOUNDS.filter((bound) => bound < Math.max(2 * p95, p95 + NOTICEABLE_MS)).length;
  const errors = samples.map((sample) => stratum(sample, (one) => [one.errors, one.requests]));
  const slow = samples.map((sample) =>
    stratum(sample, ({ latency }) => [total(latency.slice(fastBuckets)), total(latency)]),
  );
  const tests = [
    {
      strata: errors,
      margin: MARGIN.errors,
      reason: `the new version failed ${failures(canary)}, and the old one ${failures(stable)}`,
    },
    {
      strata: slow,
      margin: MARGIN.slow,
      reason: `the new version's p95 latency is ${Math.round(percentile(canary.latency, 95))} ms, and the old one's ${Math.round(p95)} ms`,
    },
  ];
  // A version that turns bad late must not hide behind its good minutes.
  const isProved = ({ strata, margin }: (typeof tests)[number]): boolean =>
    [strata, strata.slice(-6 * INCIDENT)].some(
      (part) => evidence(withoutWorstIncident(part), margin) > EVIDENCE.proof,
    );
  return {
    stable,
    canary,
    worse: tests.find(isProved)?.reason,
    isInDoubt:
      samples.at(-1) !== all.at(-1) ||
      tests.some(({ strata, margin }) => evidence(strata.slice(-2 * INCIDENT), margin) > EVIDENCE.suspicion),
  };
}

function failures({ errors, requests }: VersionTraffic): string {
  return `${errors} of ${requests} requests (${((100 * errors) / requests).toFixed(1)} %)`;
}

/** Drops the samples of an outage and those beside them, where it matters which instance noticed first. */
function withoutOutages(samples: readonly TrafficSample[]): TrafficSample[] {
  const rates = samples.map(({ stable }) => stable.errors / stable.requests);
  const usual = rates.toSorted((a, b) => a - b)[Math.floor((rates.length - 1) / 2)] ?? 0;
  const isOutage = samples.map(({ stable: { errors, requests } }) => {
    const expected = usual * requests;
    return errors - expected > Math.max(OUTAGE * requests, 3 * Math.sqrt(expected + 1));
  });
  return samples.filter((_, at) => !isOutage.slice(Math.max(0, at - 2), at + 2).includes(true));
}

/** The bad responses of one sample: all of them, the new version's, and its part of them if the versions were equal. */
interface Stratum {
  readonly bad: number;
  readonly observed: number;
  readonly expected: number;
  /** The Mantel-Haenszel weight, by which the excess becomes a difference of rates. */
  readonly weight: number;
}

function stratum(
  { stable, canary }: TrafficSample,
  count: (one: VersionTraffic) => readonly [bad: number, of: number],
): Stratum {
  const [[oldBad, oldAll], [observed, newAll]] = [count(stable), count(canary)];
  const part = newAll / Math.max(1, oldAll + newAll);
  return { bad: oldBad + observed, observed, expected: (oldBad + observed) * part, weight: oldAll * part };
}

function withoutWorstIncident(strata: readonly Stratum[]): Stratum[] {
  const excess = strata.map((_, at) =>
    total(strata.slice(at, at + INCIDENT).map(({ observed, expected }) => observed - expected)),
  );
  return strata.toSpliced(excess.indexOf(Math.max(...excess)), INCIDENT);
}

/** Returns the exponent of the Chernoff bound on the new version's part of the bad responses, or 0 within the margin. */
function evidence(strata: readonly Stratum[], margin: number): number {
  const sum = (key: keyof Stratum): number => total(strata.map((one) => one[key]));
  const [bad, observed, expected] = [sum('bad'), sum('observed'), sum('expected')];
  if (observed - expected <= margin * sum('weight')) return 0;
  const term = (seen: number, due: number): number => (seen === 0 ? 0 : seen * Math.log(seen / due));
  return term(observed, expected) + term(bad - observed, bad - expected);
}
