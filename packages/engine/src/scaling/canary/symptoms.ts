/** The ways in which a new version can be worse than the old one, and how each is counted. Pure. */
import { LATENCY_BOUNDS, percentile, total } from '@holdfast/base/metrics';
import { CLIENT_GROUPS } from '@holdfast/sessions/protocol';
import { HANG_MS, type VersionTraffic } from './traffic.ts';

/** A response is slow if it takes twice the old version's p95, and at least this many ms more. */
const NOTICEABLE_MS = 50;
/** The 4xx responses and redirects of this many clients prove nothing, because they may be crawlers. */
const CRAWLERS = 2;

export interface Count {
  readonly bad: number;
  readonly of: number;
}

export interface Symptom {
  readonly canary: (traffic: VersionTraffic) => Count;
  readonly old: (traffic: VersionTraffic) => Count;
  /** The share of its requests by which the new version must be worse: than the old one at the same time, or than the baseline. */
  readonly margin: Readonly<Record<'beside' | 'alone', number>>;
  /** Without this, it only keeps a step from ending. */
  readonly isProof: boolean;
  readonly isFailure?: true;
  readonly describe: () => string;
}

interface Totals {
  readonly old: VersionTraffic;
  readonly canary: VersionTraffic;
  /** The new version has all users. */
  readonly isAlone: boolean;
  /** Hardly any request succeeds any more, which no crawler can cause. */
  readonly hasCollapsed: boolean;
}

const LATE_BUCKET = LATENCY_BOUNDS.indexOf(HANG_MS) + 1;

export const FAILURES = {
  canary: ({ errors, unanswered, requests }: VersionTraffic): Count => ({
    bad: errors + unanswered,
    of: requests,
  }),
  /** The old version's late responses excuse as many that hang, because a long poll looks the same until it ends. */
  old: ({ errors, unanswered, requests, latency }: VersionTraffic): Count => ({
    bad: Math.min(requests, errors + unanswered + total(latency.slice(LATE_BUCKET))),
    of: requests,
  }),
};

const errorsOf = ({ errors: bad, requests: of }: VersionTraffic): Count => ({ bad, of });
/** Long polls excuse no errors. */
export const ERRORS = { canary: errorsOf, old: errorsOf };

export function describeFailures(canary: VersionTraffic, old: VersionTraffic): string {
  const failed = ({ errors, unanswered, requests }: VersionTraffic): string =>
    `${part({ bad: errors, of: requests })}${unanswered > 0 ? ` with ${unanswered} more unanswered` : ''}`;
  return `the new version failed ${failed(canary)}, and the old one ${failed(old)}`;
}

function part({ bad, of }: Count): string {
  return `${bad} of ${of} requests${of === 0 ? '' : ` (${((100 * bad) / of).toFixed(1)} %)`}`;
}

export function symptomsOf(totals: Totals): Symptom[] {
  const { old, canary } = totals;
  // HAProxy does not notice that a client has left while it has nothing to send, so a response that never ends counts too.
  const abandoned = (traffic: VersionTraffic): Count => ({
    bad: Math.min(traffic.requests, traffic.abandoned + Math.max(0, traffic.open - traffic.unanswered)),
    of: traffic.requests,
  });
  return [
    ...[FAILURES, ERRORS].map((counts): Symptom => ({
      ...counts,
      margin: { beside: 0.01, alone: 0.05 },
      isProof: true,
      isFailure: true,
      describe: () => describeFailures(canary, old),
    })),
    slowness(totals),
    // An event stream or a cancelled search looks the same, so only a large difference counts.
    {
      canary: abandoned,
      old: abandoned,
      margin: { beside: 0.25, alone: 0.5 },
      isProof: true,
      describe: () =>
        `the new version left ${part(abandoned(canary))} unfinished or abandoned, and the old one ${part(abandoned(old))}`,
    },
    ...refusals('rejected', totals),
    ...refusals('redirected', totals),
  ];
}

function slowness({ old, canary }: Totals): Symptom {
  const p95 = percentile(old.latency, 95);
  const limit = Number.isNaN(p95) ? Infinity : Math.max(2 * p95, p95 + NOTICEABLE_MS);
  const fastBuckets = 1 + LATENCY_BOUNDS.filter((bound) => bound < limit).length;
  const slow = ({ latency }: VersionTraffic): Count => ({
    bad: total(latency.slice(fastBuckets)),
    of: total(latency),
  });
  return {
    canary: slow,
    old: slow,
    margin: { beside: 0.1, alone: 0.5 },
    isProof: true,
    describe: () =>
      `the new version's p95 latency is ${Math.round(percentile(canary.latency, 95))} ms, and the old one's ${Math.round(p95)} ms`,
  };
}

const IDENTIFIED = Array.from({ length: CLIENT_GROUPS }, (_, group) => group);
const EVERYBODY = [...IDENTIFIED, CLIENT_GROUPS];

/**
 * A client decides itself what it asks for. An identified one meets only one version, so the worst are left out. The others'
 * requests are divided at random, so a crawler among them meets both, until the last step.
 */
function refusals(
  kind: 'rejected' | 'redirected',
  { old, canary, isAlone, hasCollapsed }: Totals,
): Symptom[] {
  if (total(canary[kind]) === 0) return [];
  const among =
    (groups: readonly number[]) =>
    (traffic: VersionTraffic): Count => {
      const count = { bad: 0, of: 0 };
      for (const group of groups) {
        count.bad += traffic[kind][group] ?? 0;
        count.of +=
          (traffic.served[group] ?? 0) + (traffic.redirected[group] ?? 0) + (traffic.rejected[group] ?? 0);
      }
      return count;
    };
  const worstFirst = IDENTIFIED.toSorted((a, b) => (canary[kind][b] ?? 0) - (canary[kind][a] ?? 0));
  const all = among(EVERYBODY);
  const common = {
    margin: { beside: 0.1, alone: 0.25 },
    describe: () =>
      `the new version ${kind === 'rejected' ? 'responded with 4xx to' : 'redirected'} ${part(all(canary))}, and the old one ${part(all(old))}`,
  };
  const crawlers = total(canary.served) === 0 ? 1 : CRAWLERS;
  const anonymous = among([CLIENT_GROUPS]);
  return [
    { ...common, canary: among(worstFirst.slice(crawlers)), old: among(IDENTIFIED), isProof: true },
    ...(isAlone ? [] : [{ ...common, canary: anonymous, old: anonymous, isProof: true }]),
    { ...common, canary: all, old: all, margin: { beside: 0.5, alone: 0.5 }, isProof: hasCollapsed },
  ];
}
