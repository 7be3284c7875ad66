/**
 * Measures how many users an application serves: asks the search what to try, has it tried, and looks at what is used
 * meanwhile. Everything that it does is given to it.
 */
import { OperationError } from '../base/errors.ts';
import { nameLimit, type Observed } from './limit/name-limit.ts';
import type { Limit } from './limit/limit.ts';
import { Interrupted } from '../load/interrupted.ts';
import type { StageResult } from '../load/load.ts';
import type { StagePlan } from '../load/messages.ts';
import type { Scenario, Target } from '../load/scenario/scenario.ts';
import type { Trial } from './search/likely-capacity.ts';
import { CERTAIN, nextTrial, NOBODY, type Capacity } from './search/search.ts';
import { stageTimes } from './search/stage-times.ts';

export interface Measuring {
  readonly scenario: Scenario;
  /** About how long it may take; ms. */
  readonly duration: number;
  /** ms of a clock that never goes back. */
  readonly now: () => number;
  /** Users up to this number start. @returns what went wrong */
  readonly startUsers: (users: number) => Promise<readonly string[]>;
  readonly tryStage: (plan: StagePlan) => Promise<Observed>;
  readonly progress: (step: Progress) => void;
  readonly signal: AbortSignal;
}

/** One load that was tried. */
export interface Progress {
  readonly stage: StageResult;
  readonly isMet: boolean;
}

export interface Measured extends Capacity {
  readonly limit: Limit;
  readonly tried: readonly Tried[];
}

export interface Tried extends Observed {
  readonly isMet: boolean;
  /** Whether the load was still being raised, or was near the answer. */
  readonly phase: 'raise' | 'search';
}

/** The load begins with so many requests a second. */
const FIRST_RATE = 50;
/** So many trials around the answer, and so many if they do not agree. */
const TRIALS = { trials: 16, mostTrials: 32 };
/** When the time is over, whatever is known by then is the answer. */
const NO_TRIALS = { trials: 0, mostTrials: 0 };
/** So often users are asked to start, once some have been served. */
const START_TRIES = 3;
/** Among fewer requests a step that always fails may be missing. */
const FEW_REQUESTS = 20;

/** The users that there are; fewer than the scenario has when no more can start, with the reason. */
interface Supply {
  readonly most: number;
  readonly problem?: string;
}

export async function measureCapacity(measuring: Measuring): Promise<Measured> {
  const { scenario, duration, now } = measuring;
  const { think, count } = scenario.users;
  const end = now() + duration;
  const first = Math.max(1, Math.round((FIRST_RATE * think) / 1000));
  const tried: Tried[] = [];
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
      return { ...NOBODY, limit: limitOf(NOBODY, tried, { supply, scenario }), tried };
    const problem = await started(measuring, next.users, tried);
    if (problem === undefined) tried.push({ ...(await trial(measuring, plan)), phase: next.phase });
    else supply = { most: Math.max(...tried.map(({ stage }) => stage.users)), problem };
  }
}

/** @returns why they can't all start. @throws OperationError when nothing is known yet of fewer */
async function started(
  { startUsers, signal }: Measuring,
  users: number,
  tried: readonly Tried[],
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

async function trial(measuring: Measuring, plan: StagePlan): Promise<Omit<Tried, 'phase'>> {
  const observed = await measuring.tryStage(plan);
  if (measuring.signal.aborted) throw new Interrupted();
  const { stage } = observed;
  const { target } = measuring.scenario;
  const isMet = stage.served > 0 && isQuick(stage, target) && stage.errors <= target.errors;
  measuring.progress({ stage, isMet });
  return { ...observed, isMet };
}

function isQuick({ latency, isCutShort }: StageResult, target: Target): boolean {
  return !isCutShort && latency <= target.within;
}

/** Whether requests fail although nobody has to wait: a smaller load would only hide that. */
function failsAnyway(tried: readonly Tried[], target: Target): boolean {
  const last = tried.at(-1)?.stage;
  return (
    last !== undefined &&
    tried.length >= CERTAIN &&
    tried.every(({ isMet }) => !isMet) &&
    isQuick(last, target) &&
    last.errors > target.errors
  );
}

function trialOf({ stage, isMet }: Tried): Trial {
  return { users: stage.users, isMet };
}

/** By what was seen above the capacity; of the others the target was missed for reasons that pass. */
function limitOf(
  { users, isAtLeast }: Capacity,
  tried: readonly Tried[],
  { supply: { most, problem }, scenario }: { readonly supply: Supply; readonly scenario: Scenario },
): Limit {
  if (isAtLeast)
    return problem === undefined ? { kind: 'users', count: most } : { kind: 'errors', failure: problem };
  const missed = tried.filter(({ isMet, stage }) => !isMet && stage.offered > 0);
  const above = missed.filter(({ stage }) => stage.users >= users);
  return nameLimit(above.length > 0 ? above : missed, scenario.target);
}
