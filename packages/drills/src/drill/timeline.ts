/**
 * The timeline of one drill: baseline, fault, recovery, and the verdict on the requests. The caller supplies the fault.
 */
import { OperationError, sleepOrThrow } from '@holdfast/base';
import type { RequestRecord } from '../load/request-record.ts';
import { Interrupted } from '../load/interrupted.ts';
import type { Drill } from './drills.ts';
import { judge, missingAssets, wrongBefore, type Judgement } from './judge.ts';
import { latencies, type Latencies } from './latencies.ts';

/** What a drill needs from the load generator, wherever that runs. */
export interface DrillLoad {
  /**
   * Starts the virtual users up to this number.
   * @returns the problems
   */
  startUsers(users: number): Promise<readonly string[]>;
  endUsers(): Promise<readonly string[]>;
  /** Sends requests until `enough` is called, and returns them all. */
  goOn(users: number): Promise<readonly RequestRecord[]>;
  enough(): void;
  /** Returns the time on the clock of the requests, in ms. */
  now(): Promise<number>;
}

export interface DrillScript {
  readonly drill: Drill;
  readonly load: Pick<DrillLoad, 'goOn' | 'enough' | 'now'>;
  readonly users: number;
  /** The names of the scenario's steps. */
  readonly steps: readonly string[];
  /** How long the load runs before the fault and after the recovery, in ms. */
  readonly calm: number;
  /** Injects the fault. Resolves once the victim is unreachable, or with a description of what went wrong. */
  readonly harm: () => Promise<string | undefined>;
  /** Resolves once everything is ready again, or with the reason why it is not. */
  readonly recovery: () => Promise<string | undefined>;
  readonly progress: (text: string) => void;
  readonly signal: AbortSignal;
}

export interface DrillOutcome extends Judgement {
  readonly requests: number;
  /** How many of them were for the scripts and styles of pages, if any. */
  readonly assets?: number;
  /** When the fault began, in ms on the clock of the requests. */
  readonly began: number;
  /** The time from the fault until everything was ready again, in ms. */
  readonly backAfter: number;
  readonly latencies: Latencies;
  /** Why the application has not recovered. */
  readonly notBack?: string;
}

/** The load runs for this many ms first, so that requests are in flight when the fault is injected. */
const LEAD = 500;
/** While a step has no baseline yet, the baseline is extended by this many ms, at most this often. */
const BASELINE_EXTENSION = 1_000;
const MOST_EXTENSIONS = 5;

export async function runDrill(scene: DrillScript): Promise<DrillOutcome> {
  const { drill, load, calm, progress, harm, recovery, signal } = scene;
  progress('recording the baseline under load');
  const before = await recordBaseline(scene);
  const wrong = wrongBefore(before);
  if (wrong.length > 0)
    throw new OperationError(
      `responses are already wrong before the fault, so nothing was done:\n  ${wrong.join('\n  ')}`,
    );
  for (const name of missingAssets(before))
    progress(`${name} fails already, so it is not checked that pages get it`);
  const { history: around, result } = await underLoad(scene, async () => {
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
  const assets = [...before, ...around].filter(({ isAsset }) => isAsset).length;
  return {
    ...judge({ before, around, fault, mayFail: drill.mayFail }),
    requests: before.length + around.length,
    ...(assets > 0 && { assets }),
    began: fault.began,
    backAfter: fault.back - fault.began,
    latencies: latencies([...before, ...around], fault),
    ...(notBack === undefined ? {} : { notBack }),
  };
}

/** Records the baseline. Each step is best judged against its own responses from before the fault. */
async function recordBaseline(scene: DrillScript): Promise<readonly RequestRecord[]> {
  const during = async (ms: number): Promise<readonly RequestRecord[]> =>
    (await underLoad(scene, () => pause(ms, scene.signal))).history;
  let history = await during(scene.calm);
  const isTaken = (name: string): boolean => history.some(({ step }) => step === name);
  for (let round = 0; round < MOST_EXTENSIONS && !scene.steps.every(isTaken); round += 1)
    history = [...history, ...(await during(BASELINE_EXTENSION))];
  return history;
}

async function underLoad<Result>(
  { load, users }: DrillScript,
  work: () => Promise<Result>,
): Promise<{ readonly history: readonly RequestRecord[]; readonly result: Result }> {
  const history = load.goOn(users);
  // It is awaited below, after work that may fail first.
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
