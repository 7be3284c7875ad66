/** Decides whether a canary goes on, waits or is aborted. Pure. */
import { shortDigest } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import type { RolloutSteps } from '@holdfast/spec';
import { ALL_USERS, type Canary, type StepVerdict } from './canary.ts';
import { LEAST_REQUESTS, type Comparison } from './compare.ts';
import type { RolloutRequest } from '../rollout-request.ts';

/** The last step is held like any other, within these bounds in ms. The old version still serves the assets of its pages. */
const LAST_STEP_MS = { least: 10_000, most: 30_000 } as const;
/** A step that is still inconclusive this many ms after its hold time asks for a person, although it still ends by itself. */
const PATIENCE_MS = 60_000;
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
  /** Whether maintenance keeps the users away, so that a step would end without having been judged. */
  readonly isInMaintenance?: boolean;
}

export type Verdict =
  | { readonly kind: 'wait' | 'pause' | 'abort'; readonly reason: string; readonly hasFailed?: true }
  | {
      readonly kind: 'advance';
      readonly to: Pick<Canary, 'phase' | 'share' | 'verdicts' | 'baseline'>;
      readonly reason: string;
    };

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
  return afterEvidence(facts, evidence);
}

function afterEvidence(facts: CanaryFacts, evidence: CanaryEvidence): Verdict {
  return facts.canary.phase === 'starting'
    ? afterStart(facts, evidence)
    : (withoutUsers(facts) ?? afterStep(facts, evidence));
}

function withoutUsers(facts: CanaryFacts): Verdict | undefined {
  if (facts.isInMaintenance !== true || requested(facts) !== undefined) return undefined;
  return { kind: 'pause', reason: 'it has no users until maintenance is turned off' };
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
  // Any version is better than one that is down.
  return canary.share === ALL_USERS && downFor.stable > 0 ? undefined : comparison.worse;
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
  return { kind: 'advance', to: nextStep(facts), reason: 'it is ready' };
}

/** Returns how long a step is compared at least, in ms. */
export function stepLength(share: number, hold: number): number {
  return share === ALL_USERS ? Math.max(LAST_STEP_MS.least, Math.min(hold, LAST_STEP_MS.most)) : hold;
}

function afterStep(facts: CanaryFacts, { watchedFor, downFor, comparison }: CanaryEvidence): Verdict {
  const { share } = facts.canary;
  const { hold, pauseAt } = facts.steps;
  const isLast = share === ALL_USERS;
  const end = (reason: string): Verdict => endStep(facts, comparison, 'unjudged', reason);
  if (!isLast || watchedFor >= LAST_STEP_MS.least) {
    if (requested(facts) !== undefined) return end(`it was promoted on request; ${comparison.figures}`);
    if (downFor.stable >= DOWN_MS && !pauseAt.includes(share))
      return end('the old version has no ready instance');
  }
  const length = stepLength(share, hold);
  if (watchedFor < length) return wait(`the versions are compared for ${length / 1_000} s`);
  if (comparison.suspicion === undefined) return afterHold(facts, comparison);
  return {
    kind: watchedFor < length + PATIENCE_MS ? 'wait' : 'pause',
    reason: `waits for more evidence, because ${comparison.suspicion}`,
  };
}

function afterHold(facts: CanaryFacts, comparison: Comparison): Verdict {
  const { share } = facts.canary;
  const { pauseAt, lowTraffic } = facts.steps;
  const isJudged = comparison.canary.requests >= LEAST_REQUESTS;
  const reason = isJudged
    ? comparison.figures
    : `too little traffic (fewer than ${LEAST_REQUESTS} requests); ${comparison.figures}`;
  if (pauseAt.includes(share)) return { kind: 'pause', reason };
  if (isJudged) return endStep(facts, comparison, 'passed', reason);
  if ([0, ALL_USERS].includes(share)) return endStep(facts, comparison, 'unjudged', reason);
  if (lowTraffic !== 'continue') return { kind: lowTraffic === 'wait' ? 'pause' : 'abort', reason };
  // A larger share may reach some of the users, so only the step to all of them has to wait.
  return isStarved(share, comparison) && nextStep(facts).share === ALL_USERS
    ? {
        kind: 'pause',
        reason: `the service is busy, but its users have not reached the new version; ${comparison.figures}`,
      }
    : endStep(facts, comparison, 'unjudged', reason);
}

/** Whether the new version got less than a tenth of its share of a busy service, as when all users keep their sticky sessions. */
function isStarved(share: number, { stable, canary, baseline }: Comparison): boolean {
  const due = ((stable.requests + canary.requests) * share) / ALL_USERS;
  return baseline.traffic.requests >= LEAST_REQUESTS && canary.requests < due / 10;
}

function nextStep(facts: CanaryFacts): Pick<Canary, 'phase' | 'share'> {
  const { canary, steps } = facts;
  const later = steps.steps.filter((share) => canary.phase === 'starting' || share > canary.share);
  const [share = ALL_USERS] = requested(facts) === 'promote-all' ? [] : later;
  return { phase: canary.share === ALL_USERS ? 'promoted' : 'serving', share };
}

function endStep(
  facts: CanaryFacts,
  { baseline }: Comparison,
  outcome: StepVerdict['outcome'],
  reason: string,
): Verdict {
  const verdicts = verdictsWith(facts.canary, outcome, reason);
  const message = describeStep({ share: facts.canary.share, outcome, reason });
  return { kind: 'advance', to: { ...nextStep(facts), verdicts, baseline }, reason: message };
}

function verdictsWith(
  { share, since, verdicts = [] }: Canary,
  outcome: StepVerdict['outcome'],
  reason: string,
): StepVerdict[] {
  return [...verdicts, { share, since, outcome, reason }];
}

export function describeStep({ share, outcome, reason }: Omit<StepVerdict, 'since'>): string {
  return `the step at ${share} % ${outcome === 'unjudged' ? 'was not judged' : outcome}: ${reason}`;
}

export function afterVerdict(canary: Canary, verdict: Verdict, now: number): Canary {
  if (verdict.kind === 'advance') return { ...canary, ...verdict.to, since: now };
  if (verdict.kind !== 'abort') return canary;
  const { reason, hasFailed } = verdict;
  return {
    ...canary,
    phase: canary.isDrill ? 'withdrawn' : 'aborted',
    share: 0,
    since: now,
    reason,
    ...(canary.phase === 'serving' && {
      verdicts: verdictsWith(canary, hasFailed ? 'failed' : 'unjudged', reason),
    }),
    // A drill's instances work, so their users keep their sessions.
    ...(hasFailed && !canary.isDrill && { hasFailed }),
  };
}
