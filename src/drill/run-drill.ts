/** One drill: users at work, a fault, and what became of their requests. What is done to the application is given to it. */
import { OperationError } from '../base/errors.ts';
import { sleepOrThrow } from '../base/sleep.ts';
import type { Asked } from '../load/asked.ts';
import { Interrupted } from '../load/interrupted.ts';
import type { Drill } from './drills.ts';
import { judge, wrongBefore, type Judgement } from './judge.ts';
import { latencies, type Latencies } from './latencies.ts';

/** What a drill wants of the load, wherever that is made. */
export interface DrillLoad {
  /** Users up to this number start who have not. @returns what went wrong */
  startUsers(users: number): Promise<readonly string[]>;
  endUsers(): Promise<readonly string[]>;
  /** They do what they do until it is `enough`. */
  goOn(users: number): Promise<readonly Asked[]>;
  enough(): void;
  /** ms by the clock of the requests. */
  now(): Promise<number>;
}

export interface Scene {
  readonly drill: Drill;
  readonly load: Pick<DrillLoad, 'goOn' | 'enough' | 'now'>;
  readonly users: number;
  /** The names of the steps that they take. */
  readonly steps: readonly string[];
  /** How long the load goes on before anything happens, and after everything is ready again; ms. */
  readonly calm: number;
  /** Does it to the application. Resolves when nothing can reach any more what has died, or with what could not be done. */
  readonly harm: () => Promise<string | undefined>;
  /** Resolves when everything is ready again, or with why it is not. */
  readonly recovery: () => Promise<string | undefined>;
  readonly progress: (text: string) => void;
  readonly signal: AbortSignal;
}

export interface Outcome extends Judgement {
  readonly requests: number;
  /** When the fault began; ms by the clock of the requests. */
  readonly began: number;
  /** From the fault until everything was ready again; ms. */
  readonly backAfter: number;
  readonly latencies: Latencies;
  /** Why it is not ready again. */
  readonly notBack?: string;
}

/** Requests are to be under way when it happens; ms. */
const LEAD = 500;
/** While a step has not been taken, the calm goes on for one more round; ms, and how many at most. */
const CALM_ROUND = 1_000;
const MOST_CALM_ROUNDS = 5;

export async function runDrill(scene: Scene): Promise<Outcome> {
  const { drill, load, calm, progress, harm, recovery, signal } = scene;
  progress('users are at work');
  const before = await calmHistory(scene);
  const wrong = wrongBefore(before);
  if (wrong.length > 0)
    throw new OperationError(
      `answers are wrong while nothing happens, so nothing was done:\n  ${wrong.join('\n  ')}`,
    );
  const { history: around, result } = await whileAtWork(scene, async () => {
    await pause(LEAD, signal);
    progress(drill.does);
    const began = await load.now();
    const failure = await harm();
    const gone = await load.now();
    const notBack = failure ?? (await recovery());
    const back = await load.now();
    progress(notBack ?? `everything is ready again after ${((back - began) / 1000).toFixed(1)} s`);
    await pause(calm, signal);
    return { fault: { began, gone, back }, notBack };
  });
  const { fault, notBack } = result;
  return {
    ...judge({ before, around, fault, mayFail: drill.mayFail }),
    requests: before.length + around.length,
    began: fault.began,
    backAfter: fault.back - fault.began,
    latencies: latencies([...before, ...around], fault),
    ...(notBack === undefined ? {} : { notBack }),
  };
}

/** Each step is judged best by its own answers from before the fault. */
async function calmHistory(scene: Scene): Promise<readonly Asked[]> {
  const during = async (ms: number): Promise<readonly Asked[]> =>
    (await whileAtWork(scene, () => pause(ms, scene.signal))).history;
  let history = await during(scene.calm);
  const isTaken = (name: string): boolean => history.some(({ step }) => step === name);
  for (let round = 0; round < MOST_CALM_ROUNDS && !scene.steps.every(isTaken); round += 1)
    history = [...history, ...(await during(CALM_ROUND))];
  return history;
}

async function whileAtWork<Result>(
  { load, users }: Scene,
  work: () => Promise<Result>,
): Promise<{ readonly history: readonly Asked[]; readonly result: Result }> {
  const history = load.goOn(users);
  // Awaited below, after what may fail first.
  history.catch(() => undefined);
  try {
    const result = await work();
    load.enough();
    return { history: await history, result };
  } catch (error) {
    load.enough();
    await history;
    throw error;
  }
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleepOrThrow(ms, signal).catch(() => {
    throw new Interrupted();
  });
}
