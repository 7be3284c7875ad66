/**
 * Predicts what the pending statements will do to the schema, by a dry run on a shadow database. The shadow replays the
 * set's whole history from an empty database if that produces the live schema. Otherwise (after an adoption or a manual
 * change) it starts from a copy of the live schema without rows. The prediction is optional: if there can be no shadow,
 * the reason is reported and the run continues.
 */

import { reasonOf } from '../connect.ts';
import { fingerprintOf, type Schema } from '../fingerprint.ts';
import { isSyntaxError } from '../ignored-space.ts';
import type { Statement } from '../migration-set.ts';
import { schemaDifference, type ObjectDifference } from '../schema-difference.ts';
import { readLiveSettings, type LiveSettings } from './live-settings.ts';
import {
  keepMade,
  keptRehearsal,
  performRehearsal,
  rehearseOnce,
  type Asked,
  type Programme,
} from './performed-rehearsal.ts';
import type { Rehearsal, Rehearsed, Step } from './rehearsal.ts';
import { RehearsedSteps } from './rehearsed-steps.ts';

export interface Question extends Asked {
  readonly live: Schema;
  /** The applied statements in order. It is empty if the files do not show what was applied. */
  readonly applied: readonly Step[];
  readonly pending: readonly Step[];
  /** The statements that set up the session before the first pending one. */
  readonly settings: readonly Statement[];
}

/** The predictions, step by step. The dry run may still be in progress, so the caller must finish or abandon it. */
export interface ForeseenSteps {
  /** Returns a step's prediction if it is already available. */
  known(index: number): Rehearsed | undefined;
  /** Waits for a step's prediction. Returns undefined if there will never be one. */
  at(index: number): Promise<Rehearsed | undefined>;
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

export type Foresight =
  | {
      readonly kind: 'known';
      /** The predictions for the pending statements, as far as they can be determined. */
      readonly steps: ForeseenSteps;
      /** Where the live schema differs from what the history produces. */
      readonly drift: readonly Drift[];
    }
  | { readonly kind: 'unknown'; readonly reason: string };

/** Predicts the effects of the pending statements. It rejects only if the signal is aborted. */
export async function foresee(request: Question): Promise<Foresight> {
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
export async function historyDrift(request: Omit<Question, 'pending' | 'settings'>): Promise<Drift[]> {
  const { applied, live } = request;
  const settings = await readLiveSettings(request.connection, request.database);
  const history = await rehearseOnce(request, settings, undefined, applied);
  const open = history.steps.findIndex(isOpen);
  const step = applied[open];
  if (step === undefined) return driftFrom(history, applied, live);
  throw new Error(openText(step, history.steps[open]));
}

/**
 * Returns whether an applied statement's effect is unknown. A syntax error here means that it was read differently when
 * it ran.
 */
export function isOpen({ after, error }: Rehearsed): boolean {
  return after === undefined || isSyntaxError(error);
}

export function openText({ file, statement }: Step, result: Rehearsed | undefined): string {
  return `${file.file}:${statement.line} does not run on an empty database: ${result?.error ?? ''}`;
}

/** Compares the live schema with the result of a history. */
function driftFrom({ steps, end }: Rehearsal, applied: readonly Step[], live: Schema): Drift[] {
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
export async function rehearsedHistory(
  request: Omit<Question, 'pending' | 'settings' | 'live'>,
): Promise<readonly Rehearsed[]> {
  const settings = await readLiveSettings(request.connection, request.database);
  return (await rehearseOnce(request, settings, undefined, request.applied)).steps;
}

async function fromHistoryOrCopy(request: Question, settings: LiveSettings): Promise<Foresight> {
  const { applied, pending, live } = request;
  const found = fingerprintOf(live);
  const history = await begin(request, settings, [...applied, ...pending]);
  if ((await history.steps.at(applied.length))?.before === found)
    return { kind: 'known', steps: foreseen(history, applied.length), drift: [] };
  const drift = await driftOf(request, settings, await history.end);
  const copy = await rehearseOnce(request, settings, found, pending);
  const inProgress = { steps: endedSteps(copy), end: Promise.resolve(copy), abandon: () => undefined };
  return copy.steps[0]?.before === found
    ? { kind: 'known', steps: foreseen(inProgress, 0), drift }
    : { kind: 'unknown', reason: 'the live schema could not be copied' };
}

/** A dry run that may still be in progress. */
interface Rehearsing {
  readonly steps: RehearsedSteps;
  /** Rejects if the dry run could not finish. */
  readonly end: Promise<Rehearsal>;
  readonly abandon: () => void;
}

/** Starts a dry run of the history, unless its result is cached. */
async function begin(request: Question, live: LiveSettings, steps: readonly Step[]): Promise<Rehearsing> {
  const known = await keptRehearsal(request, live, undefined, steps);
  if (known) return { steps: endedSteps(known), end: Promise.resolve(known), abandon: () => undefined };
  const abandoned = new AbortController();
  const results = new RehearsedSteps();
  const signal = AbortSignal.any([request.signal, abandoned.signal]);
  const program: Programme = { fromCopy: false, settings: [], steps, onStep: (step) => results.add(step) };
  const work = async (): Promise<Rehearsal> => {
    try {
      const made = await performRehearsal({ ...request, signal }, live, program);
      await keepMade(request, live, { base: undefined, steps, made });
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

function endedSteps({ steps }: Rehearsal): RehearsedSteps {
  const ended = new RehearsedSteps(steps);
  ended.end();
  return ended;
}

/** Exposes the steps from `first` on. */
function foreseen({ steps, end, abandon }: Rehearsing, first: number): ForeseenSteps {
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
async function driftOf(request: Question, settings: LiveSettings, history: Rehearsal): Promise<Drift[]> {
  const { applied, live } = request;
  if (applied.length === 0 || history.steps.length <= applied.length) return [];
  return driftFrom(await rehearseOnce(request, settings, undefined, applied), applied, live);
}
