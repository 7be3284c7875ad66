/** What a drill has shown, for people and for programs. Pure. */
import { counted } from '../base/format.ts';
import type { Drill } from './drills.ts';
import type { Finding } from './judge.ts';
import type { Latency } from './latencies.ts';
import type { Outcome } from './run-drill.ts';

export interface Shown {
  readonly drill: Drill;
  readonly outcome: Outcome;
  /** What is at another place or new since, and what the application itself says that it has lost. */
  readonly moved: readonly string[];
  readonly lost: readonly string[];
  /** What else is not as it is promised, or could not be checked. */
  readonly wrong: readonly string[];
  /** How many writes of the drill's own were acknowledged, if it made any. */
  readonly writes?: number;
}

/** So many kinds of failures are told; `--json` has all. */
const MOST_KINDS = 5;

export function hasPassed({ outcome, lost, wrong }: Shown): boolean {
  const { lostSessions, failed, notBack } = outcome;
  return lostSessions.length + failed.length + lost.length + wrong.length === 0 && notBack === undefined;
}

export function textReport(shown: Shown): string {
  const { drill, outcome, moved, lost, wrong, writes } = shown;
  const { requests, lostSessions, failed, tolerated, askedAgain, latencies, notBack } = outcome;
  const { before, during, after } = latencies;
  return [
    ...moved.map((text) => `  moved      ${text}`),
    `  requests   ${requests}, of which ${lostSessions.length + failed.length + tolerated.length} failed`,
    ...(askedAgain === 0
      ? []
      : [
          `  waited     ${counted(askedAgain, 'request')} had to be sent again later, and had a right answer then`,
        ]),
    ...(writes === undefined ? [] : [`  writes     ${writes} were acknowledged by the ${drill.writesTo}`]),
    ...kindsOf(tolerated).map((text) => `  tolerated  ${text}`),
    `  latency    before ${words(before)}; until all was ready ${words(during)}; after ${words(after)}`,
    ...kindsOf(lostSessions).map((text) => `  ✘ lost     ${text}`),
    ...lost.map((text) => `  ✘ lost     ${text}`),
    ...kindsOf(failed).map((text) => `  ✘ failed   ${text}`),
    ...wrong.map((text) => `  ✘ ${text}`),
    ...(notBack === undefined ? [] : [`  ✘ ${notBack}`]),
    `${hasPassed(shown) ? 'PASS' : 'FAIL'}  ${drill.name}`,
  ].join('\n');
}

export function jsonReport(shown: Shown): object {
  const { drill, outcome, moved, lost, wrong, writes } = shown;
  const { lostSessions, failed, tolerated, began, ...figures } = outcome;
  const told = (findings: readonly Finding[]): object[] => findings.map((one) => toldOf(one, began));
  return {
    name: drill.name,
    passed: hasPassed(shown),
    moved,
    lost,
    wrong,
    ...(writes === undefined ? {} : { writes }),
    ...figures,
    lostSessions: told(lostSessions),
    failed: told(failed),
    tolerated: told(tolerated),
  };
}

/** `sent` is ms from the beginning of the fault, `after` ms from when the request was due until it was answered or lost. */
function toldOf({ request, what }: Finding, began: number): object {
  const { user, status, due, sent, answered } = request;
  const [since, after] = [sent - began, answered - due].map(Math.round);
  return { user, what, status: status ?? null, sent: since, after };
}

function kindsOf(findings: readonly Finding[]): string[] {
  const kinds = [...Map.groupBy(findings, ({ what }) => what)].toSorted(
    ([, a], [, b]) => b.length - a.length,
  );
  const told = kinds.slice(0, MOST_KINDS).map(([what, of]) => {
    const users = new Set(of.map(({ request }) => request.user)).size;
    return `${what} (${counted(of.length, 'request')} of ${counted(users, 'user')})`;
  });
  return kinds.length > MOST_KINDS ? [...told, `and ${kinds.length - MOST_KINDS} other kinds`] : told;
}

function words(latency: Latency | undefined): string {
  if (latency === undefined) return 'no answer';
  return `${latency.median} ms (99 %: ${latency.p99} ms, longest: ${latency.longest} ms)`;
}
