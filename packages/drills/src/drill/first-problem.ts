/**
 * Checks that the status names a drill's fault first. Each sampled status is judged by itself, and only if its raw states show the
 * fault. A fault that is repaired between two samples therefore fails nothing.
 */
import { messageOf, sleep } from '@holdfast/base';
import { firstLine } from '@holdfast/base/text';
import {
  headline,
  isFault,
  problemsOf,
  scopeOf,
  type ApplicationControl,
  type AppStatus,
  type Problem,
} from '@holdfast/engine/status';

export interface FirstProblem {
  /** The first line of a status that has named the fault. */
  readonly named?: string;
  /** What a status has put first instead. */
  readonly wrong?: string;
}

/** The least time between two samples, in ms. More of them would add to the latencies that the drill measures. */
const SAMPLE_INTERVAL = 250;

/**
 * Samples the status until `over` is aborted, and never rejects.
 * @param victims the services and components that the fault hits
 */
export async function watchFirstProblem(
  control: Pick<ApplicationControl, 'pace' | 'status'>,
  victims: readonly string[],
  over: AbortSignal,
): Promise<FirstProblem> {
  let found: FirstProblem = {};
  while (!over.aborted && victims.length > 0) {
    // The controller may be restarting.
    const status = await control.status().catch(() => undefined);
    if (status !== undefined) found = { ...judgeFirstProblem(status, victims), ...found };
    await sleep(Math.max(control.pace, SAMPLE_INTERVAL), over);
  }
  return found;
}

/** Returns neither field if the status does not show the fault, or if another fault may rightly come first. Pure. */
export function judgeFirstProblem(
  status: AppStatus,
  victims: readonly string[],
  [first]: readonly Problem[] = problemsOf(status),
): FirstProblem {
  const broken = victims.filter((victim) => isBroken(victim, status));
  const isAwaited = status.waiting.some(({ part }) => victims.includes(scopeOf(part, status)));
  if (broken.length === 0 && !isAwaited) return {};
  const instead = `instead of the fault in ${victims.join(', ')}`;
  if (first === undefined) return { wrong: `the status showed no problem, ${instead}` };
  if (victims.includes(first.scope) && (isFault(first) || first.kind === 'wait'))
    return { named: headline(first) };
  return mayComeFirst(first, broken, status)
    ? {}
    : { wrong: `the status began with "${headline(first)}", ${instead}` };
}

/** Judges what `status` says on a machine that has no controller. */
export async function judgeWithoutController(status: Promise<AppStatus>): Promise<FirstProblem> {
  const line = firstLine(await status.then(({ name, state }) => `${name} is ${state}`, messageOf));
  return line.includes('controller is not running')
    ? { named: line }
    : { wrong: `the status began with "${line}", instead of the missing controller` };
}

/** It reads the raw states, so that it does not share a mistake with the code that it checks. */
function isBroken(victim: string, { database, services }: AppStatus): boolean {
  if (victim === 'database')
    return [database, ...(database.members ?? [])].some(isDown) || database.comparison?.state === 'differs';
  const { instances = [] } = services.find(({ name }) => name === victim) ?? {};
  // An instance that was told to stop is dead too, but has no problem.
  return instances.some(
    ({ state, failed, problem }) =>
      state === 'unready' || (state === 'dead' && problem !== undefined) || (failed && state !== 'ready'),
  );
}

function isDown({ state }: { readonly state: string }): boolean {
  return !['ready', 'none', 'unknown'].includes(state);
}

/** A busy machine has faults of its own, but none of them is worse than a database that is down. */
function mayComeFirst(first: Problem, broken: readonly string[], { database }: AppStatus): boolean {
  if (broken.includes('database') && isDown(database))
    return first.kind === 'stale-status' || first.kind === 'node';
  return isFault(first) || (first.kind === 'wait' && broken.length === 0);
}
