/** The canary of `drill bad-canary`. It changes no spec and ends by itself, so a killed drill leaves nothing to undo. Pure. */
import { ALL_USERS, type Canary } from './canary.ts';
import type { Verdict } from './verdict.ts';
import type { RolloutRequest } from '../rollout-request.ts';

/** The percentage of its GET requests that fail. */
export const DRILL_FAILURES = 5;
/** How long a request for it is valid, and how long each of its phases may take, in ms. */
const REQUEST_MS = 60_000;
export const DRILL_PHASE_MS = 300_000;

export function asksForDrill(request: RolloutRequest | undefined, now: number): request is RolloutRequest {
  return request?.action === 'drill' && Math.abs(now - (request.at ?? 0)) < REQUEST_MS;
}

/** An ended drill is kept until its command has read the result, or its request can no longer begin another. */
export function isAwaited(
  { token, since }: Canary,
  request: RolloutRequest | undefined,
  now: number,
): boolean {
  return request?.stage === token && (Math.abs(now - since) < REQUEST_MS || asksForDrill(request, now));
}

export function drillCanary(from: string, stableIds: readonly string[], token: string, now: number): Canary {
  return {
    phase: 'preparing',
    share: 0,
    since: now,
    from,
    revision: `${from}-drill`,
    discarded: [],
    stableIds,
    canaryIds: [],
    token,
    isDrill: true,
  };
}

/** It is judged like any other, but never leaves the first step that has users. */
export function drillVerdict(
  { phase, since }: Canary,
  verdict: Verdict,
  steps: readonly number[],
  now: number,
): Verdict {
  if (verdict.kind === 'abort') return verdict;
  if (Math.abs(now - since) > DRILL_PHASE_MS) return { kind: 'abort', reason: "the drill's time is over" };
  if (phase === 'serving')
    return { kind: 'wait', reason: `a drill fails ${DRILL_FAILURES} % of its GET requests` };
  if (phase !== 'starting' || verdict.kind !== 'advance') return verdict;
  return { ...verdict, to: { phase: 'serving', share: steps.find((share) => share > 0) ?? ALL_USERS / 10 } };
}
