/**
 * Predicts what the pending statements will do to the schema, by a dry run on a shadow database. The shadow replays the
 * set's whole history from an empty database if that produces the live schema. Otherwise (after an adoption or a manual
 * change) it starts from a copy of the live schema without rows. The prediction is optional: if there can be no shadow,
 * the reason is reported and the run continues.
 */

import { reasonOf } from '../connection/connect.ts';
import { fingerprintOf, type Schema } from '../schema/fingerprint.ts';
import { isSyntaxError } from '../sql/ignore-space.ts';
import type { Statement } from '../files/migration-set.ts';
import { schemaDifference, type ObjectDifference } from '../schema/schema-difference.ts';
import { readLiveSettings, type LiveSettings } from './live-settings.ts';
import {
  cacheDryRun,
  cachedDryRun,
  performDryRun,
  dryRunOnce,
  type DryRunRequest,
  type DryRunProgram,
} from './perform-dry-run.ts';
import type { DryRun, DryRunStep, MigrationStep } from './dry-run.ts';
import { DryRunResults } from './dry-run-results.ts';

export interface PredictionRequest extends DryRunRequest {
  readonly live: Schema;
  /** The applied statements in order. It is empty if the files do not show what was applied. */
  readonly applied: readonly MigrationStep[];
  readonly pending: readonly MigrationStep[];
  /** The statements that set up the session before the first pending one. */
  readonly settings: readonly Statement[];
}

/** The predictions, step by step. The dry run may still be in progress, so the caller must finish or abandon it. */
export interface PredictedSteps {
  /** Returns a step's prediction if it is already available. */
  known(index: number): DryRunStep | undefined;
  /** Waits for a step's prediction. Returns undefined if there will never be one. */
  at(index: number): Promise<DryRunStep | undefined>;
  /**
   * Waits for the dry run, so that its result is cached.
   * @returns why it did not finish
   */
  finish(): Promise<string | undefined>;
  /** Stops the dry run at once. */
  abandon(): Promise<void>;
}

/** An object of the live schema that differs from what the history produces. */
export interface Drift extends ObjectDifference {
  /** The version of the file that last created or changed it, if any. */
  readonly by?: string;
}

export type Prediction =
  | {
      readonly kind: 'known';
      /** The predictions for the pending statements, as far as they can be determined. */
      readonly steps: PredictedSteps;
      /** Where the live schema differs from what the history produces. */
      readonly drift: readonly Drift[];
    }
  | { readonly kind: 'unknown'; readonly reason: string };

/** Predicts the effects of the pending statements. It rejects only if the signal is aborted. */
export async function predict(request: PredictionRequest): Promise<Prediction> {
  const { signal } = request;
  try {
    const settings = await readLiveSettings(request.connection, request.database);
    return await fromHistoryOrCopy(request, settings);
  } catch (error) {
    signal.throwIfAborted();
    return { kind: 'unknown', reason: reasonOf(error) };
  }
}

/**
 * Returns where the live schema differs from what `applied` produces.
 * @throws Error if there can be no shadow, or a statement behaves differently there
 */
export async function historyDrift(
  request: Omit<PredictionRequest, 'pending' | 'settings'>,
): Promise<Drift[]> {
  const { applied, live } = request;
  const settings = await readLiveSettings(request.connection, request.database);
  const history = await dryRunOnce(request, settings, undefined, applied);
  const open = history.steps.findIndex(isOpen);
  const step = applied[open];
  if (step === undefined) return driftFrom(history, applied, live);
  throw new Error(openText(step, history.steps[open]));
}

/**
 * Returns whether an applied statement's effect is unknown. A syntax error here means that it was read differently when
 * it ran.
 */
export function isOpen({ after, error }: DryRunStep): boolean {
  return after === undefined || isSyntaxError(error);
}

export function openText({ file, statement }: MigrationStep, result: DryRunStep | undefined): string {
  return `${file.file}:${statement.line} does not run on an empty database: ${result?.error ?? ''}`;
}

/** Compares the live schema with the result of a history. */
function driftFrom({ steps, end }: DryRun, applied: readonly MigrationStep[], live: Schema): Drift[] {
  const makers = new Map(
    steps.flatMap(({ changes }, index) =>
      changes.map(({ object }) => [object, applied[index]?.file.version] as const),
    ),
  );
  return schemaDifference(end, live).map((difference): Drift => {
    const by = makers.get(difference.object);
    return by === undefined ? difference : { ...difference, by };
  });
}

/**
 * Returns the effect of each of `applied` on an initially empty database, up to the first failed schema change.
 * @throws Error if there can be no shadow
 */
export async function dryRunHistory(
  request: Omit<PredictionRequest, 'pending' | 'settings' | 'live'>,
): Promise<readonly DryRunStep[]> {
  const settings = await readLiveSettings(request.connection, request.database);
  return (await dryRunOnce(request, settings, undefined, request.applied)).steps;
}

async function fromHistoryOrCopy(request: PredictionRequest, settings: LiveSettings): Promise<Prediction> {
  const { applied, pending, live } = request;
  const found = fingerprintOf(live);
  const history = await begin(request, settings, [...applied, ...pending]);
  if ((await history.steps.at(applied.length))?.before === found)
    return { kind: 'known', steps: predictedSteps(history, applied.length), drift: [] };
  const drift = await driftOf(request, settings, await history.end);
  const copy = await dryRunOnce(request, settings, found, pending);
  const inProgress = { steps: endedSteps(copy), end: Promise.resolve(copy), abandon: () => undefined };
  return copy.steps[0]?.before === found
    ? { kind: 'known', steps: predictedSteps(inProgress, 0), drift }
    : { kind: 'unknown', reason: 'the live schema could not be copied' };
}

/** A dry run that may still be in progress. */
interface DryRunInProgress {
  readonly steps: DryRunResults;
  /** Rejects if the dry run could not finish. */
  readonly end: Promise<DryRun>;
  readonly abandon: () => void;
}

/** Starts a dry run of the history, unless its result is cached. */
async function begin(
  request: PredictionRequest,
  live: LiveSettings,
  steps: readonly MigrationStep[],
): Promise<DryRunInProgress> {
  const known = await cachedDryRun(request, live, undefined, steps);
  if (known) return { steps: endedSteps(known), end: Promise.resolve(known), abandon: () => undefined };
  const abandoned = new AbortController();
  const results = new DryRunResults();
  const signal = AbortSignal.any([request.signal, abandoned.signal]);
  const program: DryRunProgram = {
    fromCopy: false,
    settings: [],
    steps,
    onStep: (step) => results.add(step),
  };
  const work = async (): Promise<DryRun> => {
    try {
      const made = await performDryRun({ ...request, signal }, live, program);
      await cacheDryRun(request, live, { base: undefined, steps, made });
      return made;
    } finally {
      results.end();
    }
  };
  const end = work();
  // This prevents an unhandled rejection. A caller that awaits `end` still gets the error.
  end.catch(() => undefined);
  return { steps: results, end, abandon: () => abandoned.abort() };
}

function endedSteps({ steps }: DryRun): DryRunResults {
  const ended = new DryRunResults(steps);
  ended.end();
  return ended;
}

/** Exposes the steps from `first` on. */
function predictedSteps({ steps, end, abandon }: DryRunInProgress, first: number): PredictedSteps {
  const finish = async (): Promise<string | undefined> => {
    try {
      await end;
      return undefined;
    } catch (error) {
      return reasonOf(error);
    }
  };
  return {
    known: (index) => steps.known(first + index),
    at: (index) => steps.at(first + index),
    finish,
    abandon: async () => {
      abandon();
      await finish();
    },
  };
}

/** Only a history that runs to its end defines the expected schema. */
async function driftOf(
  request: PredictionRequest,
  settings: LiveSettings,
  history: DryRun,
): Promise<Drift[]> {
  const { applied, live } = request;
  if (applied.length === 0 || history.steps.length <= applied.length) return [];
  return driftFrom(await dryRunOnce(request, settings, undefined, applied), applied, live);
}
