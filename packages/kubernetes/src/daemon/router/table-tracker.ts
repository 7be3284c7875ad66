/**
 * Tracks a router's owner tables: the one that HAProxy routes by, of which HAProxy only reports the epoch, and since
 * when the newest one has been known.
 */
import type { ObservedRouter } from '@holdfast/router/runtime';
import type { OwnerTable } from '@holdfast/router/tables';
import type { TrackedView } from './router-view.ts';

/** How long a newer table waits for its owners while the active table also has unusable owners, in ms. */
export const TABLE_OWNER_WAIT_MS = 2_000;

interface Seen {
  readonly table: OwnerTable;
  readonly since: number;
}

export class TableTracker {
  /** For each service, the active table (if it differs) followed by the newest. */
  #seen: ReadonlyMap<string, readonly Seen[]> = new Map();

  /**
   * Records the current tables.
   * @param now in ms on a monotonic clock
   */
  recall(
    tables: ReadonlyMap<string, OwnerTable>,
    backends: ObservedRouter['backends'],
    now: number,
  ): Pick<TrackedView, 'overdue' | 'active'> {
    const epoch = (service: string): number => backends[service]?.epoch ?? 0;
    const seen = [...tables].map(([service, table]) => {
      const known = this.#seen.get(service) ?? [];
      return [service, next(known, { table, since: now }, epoch(service))] as const;
    });
    this.#seen = new Map(seen);
    const waited = seen.filter(([, all]) => now - (all.at(-1)?.since ?? now) >= TABLE_OWNER_WAIT_MS);
    const active = seen.flatMap(([service, [first]]) =>
      first?.table.epoch === epoch(service) ? [[service, first.table] as const] : [],
    );
    return { overdue: new Set(waited.map(([service]) => service)), active: new Map(active) };
  }
}

/** Keeps only the active and the newest table. Older ones are obsolete, and those in between were skipped. */
function next(known: readonly Seen[], news: Seen, active: number): Seen[] {
  const isKnown = known.at(-1)?.table.epoch === news.table.epoch;
  const all = isKnown ? known : [...known, news];
  return all.filter((seen, index) => seen.table.epoch === active || index === all.length - 1);
}
