/** Measures how long the machine has held up each instance that is starting. */
import { afterSighting, fullPatience, threadsOfTree, type Patience } from '@holdfast/base/liveness';
import type { ProcessRecord } from '../processes/process-record.ts';

/** The kernel is asked about an instance at most once in this many ms. */
const INTERVAL = 1_000;

interface Start {
  /** When it was first observed, on the clock of `patience`. */
  readonly since: number;
  readonly patience: Patience;
}

export class SlowStarts {
  /** By the tag of each run. */
  #starts = new Map<string, Start>();

  /** Returns the ms by the tag of each run. Those that are not among `records` are forgotten. */
  observe(records: readonly ProcessRecord[], now: number = performance.now()): Map<string, number> {
    const starts = new Map<string, Start>();
    for (const { mark, identity, readyAt, exitedAt } of records) {
      if (identity === undefined || (readyAt ?? exitedAt) !== undefined) continue;
      const { since, patience } = this.#starts.get(mark) ?? { since: now, patience: fullPatience(now) };
      const isDue = now - patience.at >= INTERVAL;
      const next = isDue ? afterSighting(patience, { threads: threadsOfTree(identity.pid) }, now) : patience;
      starts.set(mark, { since, patience: next });
    }
    this.#starts = starts;
    return new Map(
      [...starts].map(([mark, { since, patience }]) => [mark, patience.at - since - patience.used]),
    );
  }
}
