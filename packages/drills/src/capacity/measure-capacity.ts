/**
 * Measures how many users an application serves. The search picks each load, and the caller's `tryStage` runs it. This
 * file does no I/O of its own.
 */
import { OperationError } from '@holdfast/base';
import { Interrupted } from '../load/interrupted.ts';
import type { StageResult } from '../load/load.ts';
import type { StagePlan } from '../load/messages.ts';
import type { Scenario, ServiceLevel } from '../load/scenario/scenario.ts';
import type { Limit } from './limit/limit.ts';
import { nameLimit, type StageObservation } from './limit/name-limit.ts';
import type { Trial } from './search/likely-capacity.ts';
import { CERTAIN, nextTrial, ZERO_CAPACITY, type Capacity } from './search/search.ts';

export interface MeasurementSetup {
  readonly scenario: Scenario;
  /** The approximate duration, in ms. */
  readonly duration: number;
  /** Returns a monotonic time in ms. */
  readonly now: () => number;
  /**
   * Starts the virtual users up to this number.
   * @returns the problems
   */
  readonly startUsers: (users: number) => Promise<readonly string[]>;
  readonly tryStage: (plan: StagePlan) => Promise<StageObservation>;
  readonly progress: (step: StageProgress) => void;
  readonly signal: AbortSignal;
}

/** The result of one stage, for the progress display. */
export interface StageProgress {
  readonly stage: StageResult;
  readonly isMet: boolean;
}

export interface Measurement extends Capacity {
  readonly limit: Limit;
  readonly tried: readonly TrialResult[];
}

export interface TrialResult extends StageObservation {
  readonly isMet: boolean;
  /** Whether the load was still being ramped up, or was near the capacity. */
  readonly phase: 'raise' | 'search';
}

/** The first stage has this many requests per second. */
const FIRST_RATE = 50;
/** The number of trials near the capacity, and the number if their results disagree. */
const TRIALS = { trials: 16, mostTrials: 32 };
/** Once the time is up, the result is estimated from the trials so far. */
const NO_TRIALS = { trials: 0, mostTrials: 0 };
/** How often starting more users is tried, once some have been served. */
const START_TRIES = 3;
/** With fewer requests than this, a step that always fails might not be drawn at all. */
const FEW_REQUESTS = 20;

/** How many users are available. If no more can start, `most` is below the scenario's count and `problem` says why. */
interface Supply {
  readonly most: number;
  readonly problem?: string;
}

/** The shares of the total duration that a stage settles for, and is measured for during the ramp-up and the search. */
const SETTLE = 1 / 240;
const RAISE = 3 / 240;
const SEARCH = 5 / 240;
/** The shortest settling and measuring times, in ms. */
const LEAST_SETTLE = 200;
const LEAST_MEASURE = 400;
/**
 * A p99 of fewer requests than this means nothing, so a stage is extended to reach it, by at most the factor `LONGER`.
 */
const LEAST_REQUESTS = 200;
const LONGER = 3;

export async function measureCapacity(measuring: MeasurementSetup): Promise<Measurement> {
  const { scenario, duration, now } = measuring;
  const { think, count } = scenario.users;
  const end = now() + duration;
  const first = Math.max(1, Math.round((FIRST_RATE * think) / 1000));
  const tried: TrialResult[] = [];
  let supply: Supply = { most: count };
  for (;;) {
    const next = nextTrial(tried.map(trialOf), {
      first,
      most: supply.most,
      ...(now() < end ? TRIALS : NO_TRIALS),
    });
    if (next.kind === 'done')
      return { ...next.capacity, limit: limitOf(next.capacity, tried, { supply, scenario }), tried };
    const plan = { users: next.users, ...stageTimes(duration, next.phase, (next.users * 1000) / think) };
    if (failsAnyway(tried, scenario.target) && (plan.users * plan.measure) / think < FEW_REQUESTS)
      return { ...ZERO_CAPACITY, limit: limitOf(ZERO_CAPACITY, tried, { supply, scenario }), tried };
    const problem = await started(measuring, next.users, tried);
    if (problem === undefined) tried.push({ ...(await trial(measuring, plan)), phase: next.phase });
    else supply = { most: Math.max(...tried.map(({ stage }) => stage.users)), problem };
  }
}

/**
 * @returns the reason why not all users can start
 * @throws OperationError when even the first ones cannot
 */
async function started(
  { startUsers, signal }: MeasurementSetup,
  users: number,
  tried: readonly TrialResult[],
): Promise<string | undefined> {
  if (tried.some(({ stage }) => stage.users >= users)) return undefined;
  for (let attempt = 1; ; attempt += 1) {
    const problems = await startUsers(users);
    if (signal.aborted) throw new Interrupted();
    if (problems.length > 0 && tried.length === 0)
      throw new OperationError(`users can't start, so nothing can be measured:\n  ${problems.join('\n  ')}`);
    if (problems.length === 0 || attempt === START_TRIES) return problems[0];
  }
}

async function trial(measuring: MeasurementSetup, plan: StagePlan): Promise<Omit<TrialResult, 'phase'>> {
  const observed = await measuring.tryStage(plan);
  if (measuring.signal.aborted) throw new Interrupted();
  const { stage } = observed;
  const { target } = measuring.scenario;
  const isMet = stage.served > 0 && isQuick(stage, target) && stage.errors <= target.errors;
  measuring.progress({ stage, isMet });
  return { ...observed, isMet };
}

function isQuick({ latency, isCutShort }: StageResult, target: ServiceLevel): boolean {
  return !isCutShort && latency <= target.within;
}

/** Whether requests fail although latency is low. A smaller load would only hide those failures. */
function failsAnyway(tried: readonly TrialResult[], target: ServiceLevel): boolean {
  const last = tried.at(-1)?.stage;
  return (
    last !== undefined &&
    tried.length >= CERTAIN &&
    tried.every(({ isMet }) => !isMet) &&
    isQuick(last, target) &&
    last.errors > target.errors
  );
}

function trialOf({ stage, isMet }: TrialResult): Trial {
  return { users: stage.users, isMet };
}

/** Uses the stages above the capacity. Stages below it missed the target for transient reasons. */
function limitOf(
  { users, isAtLeast }: Capacity,
  tried: readonly TrialResult[],
  { supply: { most, problem }, scenario }: { readonly supply: Supply; readonly scenario: Scenario },
): Limit {
  if (isAtLeast)
    return problem === undefined ? { kind: 'users', count: most } : { kind: 'errors', failure: problem };
  const missed = tried.filter(({ isMet, stage }) => !isMet && stage.offered > 0);
  const above = missed.filter(({ stage }) => stage.users >= users);
  return nameLimit(above.length > 0 ? above : missed, scenario.target);
}

/**
 * Computes the duration of a stage.
 * @param duration the total duration in ms
 * @param rate requests per second
 */
function stageTimes(
  duration: number,
  phase: 'raise' | 'search',
  rate: number,
): { readonly settle: number; readonly measure: number } {
  const measure = Math.max(LEAST_MEASURE, duration * (phase === 'raise' ? RAISE : SEARCH));
  const needed = (LEAST_REQUESTS * 1000) / rate;
  return {
    settle: Math.max(LEAST_SETTLE, duration * SETTLE),
    measure: Math.min(LONGER * measure, Math.max(measure, needed)),
  };
}
