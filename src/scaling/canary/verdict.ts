/** Decides whether a canary goes on, waits or is aborted. Pure. */
import type { RolloutSteps } from '../../app/model.ts';
import { shortDigest } from '../../base/digest.ts';
import { counted } from '../../base/format.ts';
import { ALL_USERS, type Canary } from './canary.ts';
import { LEAST_REQUESTS, type Comparison } from './compare.ts';
import type { RolloutRequest } from '../rollout-request.ts';

/** How long the old version stays after the last step, for the assets of the pages that it has served, in ms. */
const LAST_ASSETS_MS = 10_000;
/** A version has failed if it has no ready instance for this many ms, while the other one has. */
const DOWN_MS = 30_000;

/** What this controller has seen of the current stage. Time without a database or the routers does not count. */
export interface CanaryEvidence {
  /** In ms. */
  readonly watchedFor: number;
  readonly downFor: Readonly<Record<'stable' | 'canary', number>>;
  readonly crashes: Readonly<Record<'stable' | 'canary', number>>;
  readonly comparison: Comparison;
  readonly smoke: { readonly state: 'pending' | 'passed' | 'failed'; readonly problem?: string };
}

export interface CanaryFacts {
  readonly canary: Canary;
  readonly steps: RolloutSteps;
  readonly evidence: CanaryEvidence | undefined;
  readonly request: RolloutRequest | undefined;
  /** Whether every router follows the stored state. */
  readonly isRouted: boolean;
  /** What the new instances still lack. The release phase rolls back a version that does not start. */
  readonly unready: string | undefined;
  /** Whether the new version writes sessions in a format that the old one cannot read. */
  readonly hasNewerSessions: boolean;
}

export type Verdict =
  | { readonly kind: 'wait' | 'pause' | 'abort'; readonly reason: string; readonly hasFailed?: true }
  | { readonly kind: 'advance'; readonly to: Pick<Canary, 'phase' | 'share'>; readonly reason: string };

/** Identifies a canary without revealing its token. */
export function canaryId({ token, revision }: Canary): string {
  return shortDigest(`${token} ${revision}`);
}

export function stageOf(canary: Canary): string {
  return `${canaryId(canary)}/${canary.phase}/${canary.share}`;
}

const wait = (reason: string): Verdict => ({ kind: 'wait', reason });

export function verdictOf(facts: CanaryFacts): Verdict {
  const { canary, evidence, isRouted, unready } = facts;
  if (requested(facts) === 'abort') return { kind: 'abort', reason: 'it was aborted on request' };
  const reason = failureOf(facts);
  if (reason !== undefined) return { kind: 'abort', reason, hasFailed: true };
  if (canary.phase !== 'preparing' && unready !== undefined)
    return wait(`the new version is not ready: ${unready}`);
  if (!isRouted) return wait('waits for the routers');
  if (canary.phase === 'preparing')
    return { kind: 'advance', to: { phase: 'starting', share: 0 }, reason: 'no user reaches it yet' };
  if (evidence === undefined) return wait('waits for the first sample');
  return canary.phase === 'starting' ? afterStart(facts, evidence) : afterStep(facts, evidence);
}

function requested({ canary, request }: CanaryFacts): RolloutRequest['action'] | undefined {
  const applies =
    request?.action === 'promote'
      ? request.stage === stageOf(canary)
      : request?.stage.startsWith(canaryId(canary));
  return applies === true ? request?.action : undefined;
}

function failureOf({ canary, evidence }: CanaryFacts): string | undefined {
  if (canary.phase === 'starting')
    return evidence?.smoke.state === 'failed'
      ? `the new version failed the smoke test: ${evidence.smoke.problem}`
      : undefined;
  if (canary.phase !== 'serving' || evidence === undefined) return undefined;
  const { crashes, downFor, comparison } = evidence;
  if (crashes.canary > 2 * crashes.stable + 1)
    return `the new version crashed ${counted(crashes.canary, 'time')}, and the old one ${counted(crashes.stable, 'time')}`;
  if (downFor.canary >= DOWN_MS) return `the new version had no ready instance for ${DOWN_MS / 1_000} s`;
  // At 100 % the old version only gets assets, so its traffic is no longer comparable.
  return canary.share < ALL_USERS ? comparison.worse : undefined;
}

function afterStart(facts: CanaryFacts, { smoke }: CanaryEvidence): Verdict {
  if (smoke.state !== 'passed')
    return wait(`waits for the smoke test${smoke.problem === undefined ? '' : `: ${smoke.problem}`}`);
  if (facts.hasNewerSessions && requested(facts) === undefined)
    return {
      kind: 'pause',
      reason:
        "the old version cannot read the new version's session format, so an abort would lose the sessions that have moved",
    };
  return nextStep(facts, 'it is ready');
}

function afterStep(facts: CanaryFacts, evidence: CanaryEvidence): Verdict {
  const [{ share }, { hold, pauseAt }] = [facts.canary, facts.steps];
  if (share === ALL_USERS)
    return evidence.watchedFor < LAST_ASSETS_MS
      ? wait('the old version serves the assets of its last pages')
      : { kind: 'advance', to: { phase: 'promoted', share }, reason: 'the last step has ended' };
  if (requested(facts) !== undefined) return nextStep(facts, 'it was promoted');
  if (evidence.downFor.stable >= DOWN_MS && !pauseAt.includes(share))
    return nextStep(facts, 'the old version has no ready instance');
  if (evidence.watchedFor < hold) return wait(`the versions are compared for ${hold / 1_000} s`);
  return afterHold(facts, evidence.comparison);
}

function afterHold(facts: CanaryFacts, { canary: { requests }, isInDoubt }: Comparison): Verdict {
  const [{ share }, { pauseAt, lowTraffic }] = [facts.canary, facts.steps];
  if (isInDoubt) return wait('the step is extended, because there were errors or slow responses');
  const isJudged = requests >= LEAST_REQUESTS;
  const reason = isJudged
    ? 'it is no worse than the old version'
    : `too little traffic to judge it (fewer than ${LEAST_REQUESTS} requests)`;
  if (pauseAt.includes(share)) return { kind: 'pause', reason };
  return isJudged || share === 0 || lowTraffic === 'continue'
    ? nextStep(facts, reason)
    : { kind: lowTraffic, reason };
}

function nextStep(facts: CanaryFacts, reason: string): Verdict {
  const { canary, steps } = facts;
  const later = steps.steps.filter((share) => canary.phase === 'starting' || share > canary.share);
  const [share = ALL_USERS] = requested(facts) === 'promote-all' ? [] : later;
  return { kind: 'advance', to: { phase: 'serving', share }, reason };
}
