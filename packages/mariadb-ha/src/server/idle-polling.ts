/**
 * Slows down an agent's polls of files: its accounts, its settings and the tables in its data directory. During an idle
 * period, the member is at rest and the system watches those folders. As in reconcile-pace.ts, an event only ends a pause, so a
 * lost one costs time and nothing else.
 */
import { watch } from 'node:fs';
import { untilTick } from '@holdfast/base';

/** The interval of every poll during an idle period, in ms. */
const IDLE_INTERVAL = 6_000;
/** Polls keep their usual pace for this many ms after the watches have started, so that they still notice the changes from before. */
const OVERLAP = 1_500;

export interface IdleDependencies {
  /** `only` names the entries of a folder that matter. */
  readonly folders: readonly { readonly path: string; readonly only?: readonly string[] }[];
  readonly isResting: () => boolean;
  /** A monotonic clock, in ms. */
  readonly clock: () => number;
}

/** Returns how long a poll with this usual interval pauses, and the signal that ends the pause early. */
export type PollPause = (interval: number, signal: AbortSignal) => readonly [ms: number, signal: AbortSignal];

export const usualPause: PollPause = (interval, signal) => [untilTick(interval), signal];

/** For a process that ends the pause itself when its rest ends. */
export function restingPause(isResting?: () => boolean): PollPause {
  return (interval, signal) => usualPause(isResting?.() === true ? IDLE_INTERVAL : interval, signal);
}

export function idlePause({ folders, isResting, clock }: IdleDependencies): PollPause {
  let watching: { readonly since: number; readonly over: AbortController } | undefined;
  const end = (): void => {
    watching?.over.abort();
    watching = undefined;
  };
  const start = (): void => {
    const over = new AbortController();
    watching = { since: clock(), over };
    try {
      for (const { path, only } of folders)
        watch(path, { signal: over.signal, persistent: false })
          .on('change', (_, name) => only?.includes(String(name)) === false || end())
          .on('error', end);
    } catch {
      // A folder is missing, or the system allows no more watches.
      end();
    }
  };
  return (interval, signal) => {
    if (!isResting()) end();
    else if (watching === undefined) start();
    if (watching === undefined || clock() - watching.since < OVERLAP)
      return [untilTick(interval, clock()), signal];
    return [untilTick(IDLE_INTERVAL, clock()), AbortSignal.any([signal, watching.over.signal])];
  };
}
