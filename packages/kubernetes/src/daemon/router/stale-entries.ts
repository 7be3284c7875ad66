/**
 * Clears stick-table entries for instances that are gone. Every router clears them when it removes the instance, but
 * not at the same moment, so a later one replicates them back to the others. Entries for recently removed instances are
 * therefore cleared repeatedly, and those without any endpoint periodically. An instance may be unknown only to this
 * router, so its entries are only cleared when two scans in a row find them.
 */
import type { SharedStickTables } from '@holdfast/router/runtime';

/** The interval between scans for unknown ids, in ms. */
const SCAN_INTERVAL_MS = 30_000;

/** Server ids by stateful service. */
export interface StickyServerIds {
  /** The ids of all endpoints. */
  readonly known: ReadonlyMap<string, readonly number[]>;
  /** The ids whose entries are ignored. */
  readonly freed: ReadonlyMap<string, ReadonlySet<number>>;
}

export class StaleEntrySweeper {
  readonly #pins: SharedStickTables;
  #scannedAt = 0;
  /** The unknown ids from the last scan, by service. */
  #found: ReadonlyMap<string, ReadonlySet<number>> = new Map();

  constructor(pins: SharedStickTables) {
    this.#pins = pins;
  }

  /** @param now in ms on a monotonic clock */
  async sweep(ids: StickyServerIds, now: number, signal: AbortSignal): Promise<void> {
    const { known, freed } = ids;
    for (const service of known.keys()) {
      for (const id of freed.get(service) ?? []) await this.#pins.clear(service, id, signal);
    }
    if (now - this.#scannedAt < SCAN_INTERVAL_MS) return;
    this.#scannedAt = now;
    const found = new Map<string, ReadonlySet<number>>();
    for (const [service, ids] of known) found.set(service, await this.#scan(service, ids, signal));
    this.#found = found;
  }

  /** @returns the unknown ids that were not cleared in this scan */
  async #scan(service: string, known: readonly number[], signal: AbortSignal): Promise<ReadonlySet<number>> {
    const strays = await this.#pins.strays(service, known, signal);
    const before = this.#found.get(service);
    for (const id of strays) {
      if (before?.has(id) !== true) continue;
      await this.#pins.clear(service, id, signal);
      strays.delete(id);
    }
    return strays;
  }
}
