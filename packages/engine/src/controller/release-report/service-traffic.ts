/** One service's traffic during a release and before it, and the verdict of the canary's rule on them. Pure. */
import { addCounts, NO_RESPONSES, type ResponseCounts, type TrafficTotals } from '@holdfast/router/plan';
import { CLIENT_GROUPS } from '@holdfast/sessions/protocol';
import type { ServiceReport } from '../../platform/release-report.ts';
import {
  compareWithBaseline,
  LATEST_MS,
  LEAST_REQUESTS,
  USUAL_REQUESTS,
} from '../../scaling/canary/compare.ts';
import {
  NO_TRAFFIC,
  withSample,
  type TrafficSample,
  type VersionTraffic,
} from '../../scaling/canary/traffic.ts';

export interface ServiceTraffic extends ServiceReport {
  /** The rate of `before`, without 4xx. */
  readonly servedPerSecond: number;
  /** A release that repairs an outage must not be blamed for the rest of it. */
  readonly wasUp: boolean;
  readonly samples: readonly TrafficSample[];
}

export interface ServiceSample {
  readonly counts: ResponseCounts;
  /** In ms since the release began. */
  readonly at: number;
  /** Failures are expected now, whatever the version. */
  readonly isOutage: boolean;
  /** The release is ready. */
  readonly isSettled: boolean;
}

export function countsIn(services: TrafficTotals['services'], name: string): ResponseCounts {
  return (Object.hasOwn(services, name) ? services[name] : undefined) ?? NO_RESPONSES;
}

export function sumOf(all: readonly ResponseCounts[]): ResponseCounts {
  return all.reduce((sum, one) => addCounts(sum, one), NO_RESPONSES);
}

/** @param routers their totals when the release begins */
export function beginTraffic(
  name: string,
  routers: readonly TrafficTotals[],
  wasUp: boolean,
): ServiceTraffic {
  const recent = routers.map((router) => recentTraffic(name, router));
  return {
    name,
    wasUp,
    verdict: 'unjudged',
    during: NO_RESPONSES,
    before: sumOf(recent.map(({ counts }) => counts)),
    servedPerSecond: recent.reduce(
      (sum, { counts, ms }) => sum + (1_000 * (counts.responses - counts.rejected)) / Math.max(1, ms),
      0,
    ),
    samples: [],
  };
}

/**
 * The longer the time before the release, the surer the comparison. But a service that has just begun to fail must not look healthy,
 * or the release that fixes it would be blamed. So a shorter time is taken if it differs clearly.
 */
function recentTraffic(
  name: string,
  { services, earlier }: TrafficTotals,
): { counts: ResponseCounts; ms: number } {
  const spans = earlier.map(({ ago, services: then }) => ({
    ms: ago,
    counts: addCounts(countsIn(services, name), countsIn(then, name), -1),
  }));
  const whole = spans.at(-1) ?? { ms: 0, counts: NO_RESPONSES };
  const latest = spans.find(({ counts }) => counts.responses - counts.pages >= USUAL_REQUESTS) ?? whole;
  return Math.abs(failureRate(latest.counts) - failureRate(whole.counts)) > CLEAR_DIFFERENCE ? latest : whole;
}

/** As a share of the requests. Chance rarely causes more among `USUAL_REQUESTS`. */
const CLEAR_DIFFERENCE = 0.1;

export function failureRate({ responses, pages, errors }: ResponseCounts): number {
  return errors / Math.max(1, responses - pages);
}

export function withCounts(
  before: ServiceTraffic,
  { counts, at, isOutage, isSettled }: ServiceSample,
): ServiceTraffic {
  const during = addCounts(before.during, counts);
  const samples = withSample(before.samples, { at, stable: NO_TRAFFIC, canary: trafficOf(counts), isOutage });
  const next = { ...before, during, samples };
  if (!before.wasUp || before.verdict === 'worse') return next;
  const baseline = { traffic: trafficOf(before.before), servedPerSecond: before.servedPerSecond };
  const finding = compareWithBaseline(samples, at, baseline);
  // The verdict stands, so that the quiet minutes of a long drain cannot hide a bad one. The first seconds alone decide nothing.
  if (finding === 'proof' && (isSettled || at >= LATEST_MS.proof)) return { ...next, verdict: 'worse' };
  if (finding !== undefined) return { ...next, verdict: 'suspect' };
  return { ...next, verdict: during.responses - during.pages < LEAST_REQUESTS ? 'unjudged' : 'passed' };
}

/** The maintenance page is neither a success nor a failure. Outside a canary, the routers do not tell clients apart. */
function trafficOf({ responses, errors, rejected, pages }: ResponseCounts): VersionTraffic {
  const requests = Math.max(0, responses - pages);
  const anonymous = (count: number): number[] => [...Array.from({ length: CLIENT_GROUPS }, () => 0), count];
  const served = anonymous(Math.max(0, requests - errors - rejected));
  return { ...NO_TRAFFIC, requests, errors, served, rejected: anonymous(rejected) };
}
