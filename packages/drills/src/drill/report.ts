/** Formats the result of a drill as text and as JSON. Pure. */
import { counted } from '@holdfast/base/text';
import type { Drill } from './drills.ts';
import type { RequestFinding } from './judge.ts';
import type { Latency } from './latencies.ts';
import type { DrillOutcome } from './timeline.ts';

export interface DrillReport {
  readonly drill: Drill;
  readonly outcome: DrillOutcome;
  /** What has moved or been replaced, and what the application itself reports as lost. */
  readonly moved: readonly string[];
  readonly lost: readonly string[];
  /** Other broken promises, and checks that could not be made. */
  readonly wrong: readonly string[];
  /** How many of the drill's own writes were acknowledged, if it made any. */
  readonly writes?: number;
  readonly failedWrites?: number;
  /** The line with which the status named the fault. It is absent if no sampled status did. */
  readonly firstProblem?: string;
}

/** This many kinds of failure are printed. `--json` has all of them. */
const MOST_KINDS = 5;

export function hasPassed({ outcome, lost, wrong }: DrillReport): boolean {
  const { lostSessions, failed, notBack } = outcome;
  return lostSessions.length + failed.length + lost.length + wrong.length === 0 && notBack === undefined;
}

/** Counts every request whose first attempt has failed, whether the drill tolerates that or not. */
function failedRequests({ lostSessions, failed, tolerated, askedAgain }: DrillOutcome): number {
  return lostSessions.length + failed.length + tolerated.length + askedAgain;
}

export function textReport(shown: DrillReport): string {
  const { drill, outcome, moved, lost, wrong, writes, failedWrites = 0 } = shown;
  const { requests, lostSessions, failed, tolerated, askedAgain, latencies, notBack } = outcome;
  const { before, during, after } = latencies;
  return [
    `  status     ${shown.firstProblem ?? 'the fault was not seen as its first problem'}`,
    ...moved.map((text) => `  moved      ${text}`),
    `  requests   ${requests}, of which ${failedRequests(outcome)} failed`,
    ...(outcome.assets === undefined
      ? []
      : [
          `  pages      ${counted(outcome.assets, 'request was', 'requests were')} for their scripts and styles`,
        ]),
    ...(askedAgain === 0
      ? []
      : [`  waited     ${counted(askedAgain, 'request')} had to be retried, and then succeeded`]),
    ...(writes === undefined
      ? []
      : [`  writes     ${writes} were acknowledged by the ${drill.writesTo}, and ${failedWrites} failed`]),
    ...kindsOf(tolerated).map((text) => `  tolerated  ${text}`),
    `  latency    before ${describeLatency(before)}; until all was ready ${describeLatency(during)}; after ${describeLatency(after)}`,
    ...kindsOf(lostSessions).map((text) => `  ✘ lost     ${text}`),
    ...lost.map((text) => `  ✘ lost     ${text}`),
    ...kindsOf(failed).map((text) => `  ✘ failed   ${text}`),
    ...wrong.map((text) => `  ✘ ${text}`),
    ...(notBack === undefined ? [] : [`  ✘ ${notBack}`]),
    `${hasPassed(shown) ? 'PASS' : 'FAIL'}  ${drill.name}`,
  ].join('\n');
}

export function jsonReport(shown: DrillReport): object {
  const { drill, outcome, moved, lost, wrong, writes, failedWrites = 0 } = shown;
  const { lostSessions, failed, tolerated, began, ...figures } = outcome;
  const summarize = (findings: readonly RequestFinding[]): object[] =>
    findings.map((one) => findingAsJson(one, began));
  return {
    name: drill.name,
    passed: hasPassed(shown),
    moved,
    lost,
    wrong,
    ...(writes === undefined ? {} : { writes, failedWrites }),
    firstProblem: shown.firstProblem ?? null,
    ...figures,
    failedRequests: failedRequests(outcome),
    lostSessions: summarize(lostSessions),
    failed: summarize(failed),
    tolerated: summarize(tolerated),
  };
}

/**
 * `sent` is in ms since the fault began, and `after` in ms from the request's scheduled time to its response or
 * failure.
 */
function findingAsJson({ request, what }: RequestFinding, began: number): object {
  const { user, status, due, sent, answered } = request;
  const [since, after] = [sent - began, answered - due].map(Math.round);
  return { user, what, status: status ?? null, sent: since, after };
}

function kindsOf(findings: readonly RequestFinding[]): string[] {
  const kinds = [...Map.groupBy(findings, ({ what }) => what)].toSorted(
    ([, a], [, b]) => b.length - a.length,
  );
  const lines = kinds.slice(0, MOST_KINDS).map(([what, of]) => {
    const users = new Set(of.map(({ request }) => request.user)).size;
    return `${what} (${counted(of.length, 'request')} of ${counted(users, 'user')})`;
  });
  return kinds.length > MOST_KINDS ? [...lines, `and ${kinds.length - MOST_KINDS} other kinds`] : lines;
}

function describeLatency(latency: Latency | undefined): string {
  if (latency === undefined) return 'no response';
  return `${latency.median} ms (p99: ${latency.p99} ms, longest: ${latency.longest} ms)`;
}
