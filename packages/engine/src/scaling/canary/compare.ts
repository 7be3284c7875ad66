/**
 * Judges whether a new version is worse than the old one. Pure.
 * docs/internals/decisions/0072-canaries-by-user.md gives the reasons for the method.
 */
import { total } from '@holdfast/base/metrics';
import { ALL_USERS, type Canary } from './canary.ts';
import { describeFailures, ERRORS, FAILURES, symptomsOf, type Count, type Symptom } from './symptoms.ts';
import {
  combined,
  NO_TRAFFIC,
  withHangs,
  withoutOutages,
  type Baseline,
  type TrafficSample,
  type VersionTraffic,
} from './traffic.ts';

/** The time between two samples, in ms. */
export const SAMPLE_MS = 2_000;
/** A version passes only after this many requests. */
export const LEAST_REQUESTS = 100;
/**
 * The new version's worst time of this many ms is forgiven. Beside the old version that is a warm-up or a late reconnect.
 * Without it, it is a whole outage or burst, which would have hit the old version too.
 */
const INCIDENT_MS = { beside: 10_000, alone: 40_000 } as const;
/** The latest traffic decides whether a step may end, and a version that turns bad late must not hide behind its good minutes. */
export const LATEST_MS = { suspicion: 20_000, proof: 60_000 } as const;
/** The chance of so large a difference between equal versions is at most e to the minus this. */
const EVIDENCE = { proof: 12, suspicion: 3 } as const;
/** Fewer bad responses than this are no pattern. */
const LEAST_BAD = 3;
/** One stray failure is forgiven after 20 requests. */
const FEW_MARGIN = 0.05;
/** This many requests show what is usual for a version. */
export const USUAL_REQUESTS = 20;
const BUSY_PER_SECOND = 5;

export interface Comparison {
  readonly stable: VersionTraffic;
  readonly canary: VersionTraffic;
  /** The baseline for the next step. */
  readonly baseline: Baseline;
  /** The failures of both versions, in words. */
  readonly figures: string;
  /** Why the new version is worse, with the figures. */
  readonly worse: string | undefined;
  /** Why the new version may be worse, so that the step must not end yet. */
  readonly suspicion: string | undefined;
}

export type Finding = 'proof' | 'suspicion';

/** One symptom in one sample. `old` is the old version's count at the same time. */
interface Row extends Count {
  readonly at: number;
  readonly old: Count;
}

/**
 * @param all the samples of one step, oldest first
 * @param now on the clock of the samples
 */
export function compareVersions(
  all: readonly TrafficSample[],
  now: number,
  { share, baseline: earlier }: Pick<Canary, 'share' | 'baseline'>,
): Comparison {
  const settled = withHangs(all, now);
  const samples = withoutOutages(settled);
  const stable = combined(samples.map((one) => one.stable));
  const canary = combined(samples.map((one) => one.canary));
  const old = combined([earlier?.traffic ?? NO_TRAFFIC, stable]);
  // In the last step the old version only gets assets and old sessions, which are not comparable.
  const isAlone = share === ALL_USERS;
  const hasCollapsed =
    isAlone && servedPerSecond(settled, now, LATEST_MS.suspicion) < collapsedRate(earlier?.servedPerSecond);
  const findings = symptomsOf({ old, canary, isAlone, hasCollapsed }).map((symptom) => ({
    symptom,
    finding: findingOf(symptom, rowsOf(symptom, samples, isAlone), symptom.old(old), true),
  }));
  const found = (kind: Finding): string | undefined =>
    findings.find(({ finding }) => finding === kind)?.symptom.describe();
  const figures = describeFailures(canary, old);
  return {
    stable,
    canary,
    baseline: { traffic: old, servedPerSecond: servedPerSecond(settled, now, LATEST_MS.proof) },
    figures,
    worse: hasStopped(all, samples, now, old) ? figures : found('proof'),
    suspicion: didWorseOnFew(canary, old) ? figures : (found('suspicion') ?? outageIn(settled, samples, now)),
  };
}

/**
 * Judges a whole release as a canary's last step is judged: the traffic during it stands for the new version, and that before it for
 * the old one. No incident is forgiven, because it is the release itself that is in question.
 * @param all the samples, oldest first, with the traffic as `canary`
 * @param now on the clock of the samples
 */
export function compareWithBaseline(
  all: readonly TrafficSample[],
  now: number,
  baseline: Baseline,
): Finding | undefined {
  const samples = withoutOutages(all);
  const old = baseline.traffic;
  const canary = combined(samples.map((one) => one.canary));
  const hasCollapsed =
    servedPerSecond(all, now, LATEST_MS.suspicion) < collapsedRate(baseline.servedPerSecond);
  const findings = symptomsOf({ old, canary, isAlone: true, hasCollapsed }).map((symptom) =>
    findingOf(symptom, rowsOf(symptom, samples, true), symptom.old(old), false),
  );
  return (['proof', 'suspicion'] as const).find((kind) => findings.includes(kind));
}

/** Failed requests count as served here, so that an outage beside a crawler does not look like a version that refuses everything. */
function servedPerSecond(samples: readonly TrafficSample[], now: number, ms: number): number {
  const served = samples
    .flatMap(({ at, stable, canary }) => (now - at < ms ? [stable, canary] : []))
    .map((traffic) => total(traffic.served) + traffic.errors);
  return (1_000 * total(served)) / Math.max(SAMPLE_MS, Math.min(now, ms));
}

/** Below this rate a service has lost its successful responses. A quiet one has such pauses anyway. */
function collapsedRate(usual = 0): number {
  return usual < BUSY_PER_SECOND ? 0 : usual / 10;
}

function rateOf({ bad, of }: Count): number {
  return bad / Math.max(1, of);
}

/** Statistics can prove nothing about a few requests, so the plain rates are compared. */
function didWorseOnFew(canary: VersionTraffic, old: VersionTraffic): boolean {
  return (
    canary.requests < LEAST_REQUESTS &&
    [FAILURES, ERRORS].some((kind) => rateOf(kind.canary(canary)) > rateOf(kind.old(old)) + FEW_MARGIN)
  );
}

/** Whether the new version has only failed for longer than an incident. Clients that wait for it send no further evidence. */
function hasStopped(
  all: readonly TrafficSample[],
  samples: readonly TrafficSample[],
  now: number,
  old: VersionTraffic,
): boolean {
  const successes = ({ canary }: TrafficSample): number =>
    canary.requests - canary.errors - canary.unanswered;
  const lastSuccess = all.findLast((one) => successes(one) > 0)?.at ?? 0;
  const failing = samples.filter(({ at, canary }) => at >= lastSuccess && FAILURES.canary(canary).bad > 0);
  const failures = total(failing.map(({ canary }) => FAILURES.canary(canary).bad));
  return (
    now - (failing[0]?.at ?? now) >= INCIDENT_MS.alone &&
    failures >= Math.max(LEAST_BAD, Math.min(LEAST_BAD * total(all.map(successes)), USUAL_REQUESTS)) &&
    rateOf(FAILURES.old(old)) < 0.5
  );
}

/** A step ends neither during an outage, nor if outages have left too little of its traffic. */
function outageIn(
  all: readonly TrafficSample[],
  kept: readonly TrafficSample[],
  now: number,
): string | undefined {
  const requests = (samples: readonly TrafficSample[]): number =>
    total(samples.map(({ canary }) => canary.requests));
  const last = all.at(-1);
  const isCurrent = last !== kept.at(-1) && now - (last?.at ?? 0) < LATEST_MS.suspicion;
  const isMost = requests(kept) < LEAST_REQUESTS && requests(all) >= 2 * LEAST_REQUESTS;
  return isCurrent || isMost ? 'the database or the old version had an outage' : undefined;
}

function rowsOf(symptom: Symptom, samples: readonly TrafficSample[], isAlone: boolean): Row[] {
  return samples
    .map(({ at, stable, canary }) => {
      const { bad, of } = symptom.canary(canary);
      return { at, bad: Math.min(bad, of), of, old: symptom.old(isAlone || of === 0 ? NO_TRAFFIC : stable) };
    })
    .filter(({ of }) => of > 0);
}

/**
 * @param usual the old version's count in this step and the earlier ones
 * @param forgivesIncident see `INCIDENT_MS`
 */
function findingOf(
  symptom: Symptom,
  rows: readonly Row[],
  usual: Count,
  forgivesIncident: boolean,
): Finding | undefined {
  if (sumOf(rows).bad < LEAST_BAD) return undefined;
  const latest = (ms: number): Row[] => rows.filter(({ at }) => (rows.at(-1)?.at ?? 0) - at < ms);
  // A version that nobody has seen fail is presumed to work.
  const reference =
    symptom.isFailure && usual.bad === 0 ? { bad: 0, of: Math.max(usual.of, USUAL_REQUESTS) } : usual;
  const evidenceIn = (part: readonly Row[], forgives: boolean): number => {
    const kept = (kind: 'beside' | 'alone'): Row[] => {
      const own = part.filter(({ old }) => old.of > 0 === (kind === 'beside'));
      return forgives ? withoutWorstIncident(own, INCIDENT_MS[kind]) : own;
    };
    return Math.max(
      evidence(kept('beside'), symptom.margin.beside),
      evidence([{ ...sumOf(kept('alone')), old: reference }], symptom.margin.alone),
    );
  };
  const lasting = symptom.isProof
    ? Math.max(evidenceIn(rows, forgivesIncident), evidenceIn(latest(LATEST_MS.proof), forgivesIncident))
    : 0;
  if (lasting > EVIDENCE.proof) return 'proof';
  const recent = latest(LATEST_MS.suspicion);
  const isSuspect =
    lasting > EVIDENCE.suspicion || looksWorse(sumOf(recent), evidenceIn(recent, false), usual);
  return isSuspect ? 'suspicion' : undefined;
}

function looksWorse(seen: Count, strength: number, usual: Count): boolean {
  const isFarAbove = usual.of > 0 && rateOf(seen) > rateOf(usual) + 0.5;
  return seen.bad >= LEAST_BAD && (strength > EVIDENCE.suspicion || isFarAbove);
}

function sumOf(counts: readonly Count[]): Count {
  const sum = { bad: 0, of: 0 };
  for (const { bad, of } of counts) {
    sum.bad = sum.bad + bad;
    sum.of = sum.of + of;
  }
  return sum;
}

/** Returns how many of both versions' bad responses would be the new one's, if the versions were equal. */
function expectedOf({ bad, of, old }: Omit<Row, 'at'>): number {
  return ((old.bad + bad) * of) / Math.max(1, old.of + of);
}

function withoutWorstIncident(rows: readonly Row[], ms: number): Row[] {
  const excess = rows.map((row) => (row.old.of > 0 ? row.bad - expectedOf(row) : row.bad));
  let worst = { from: 0, to: 0, sum: 0 };
  let from = 0;
  let sum = 0;
  for (const [to, { at }] of rows.entries()) {
    sum += excess[to] ?? 0;
    for (; at - (rows[from]?.at ?? at) >= ms; from += 1) sum -= excess[from] ?? 0;
    if (sum > worst.sum) worst = { from, to: to + 1, sum };
  }
  return rows.toSpliced(worst.from, worst.to - worst.from);
}

/** Returns the exponent of the Chernoff bound on the new version's part of the bad responses, or 0 within the margin. */
function evidence(strata: readonly Omit<Row, 'at'>[], margin: number): number {
  // The Mantel-Haenszel weight turns the excess into a difference of rates.
  let bad = 0;
  let observed = 0;
  let expected = 0;
  let weight = 0;
  for (const stratum of strata) {
    bad += stratum.old.bad + stratum.bad;
    observed += stratum.bad;
    expected += expectedOf(stratum);
    weight += (stratum.old.of * stratum.of) / Math.max(1, stratum.old.of + stratum.of);
  }
  if (weight === 0 || observed - expected <= margin * weight) return 0;
  const term = (seen: number, due: number): number => (seen === 0 ? 0 : seen * Math.log(seen / due));
  return term(observed, expected) + term(bad - observed, bad - expected);
}
