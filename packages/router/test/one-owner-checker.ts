/**
 * Checks the logs of all instances against the published tables. No request may run on an instance that does not own
 * its user at the time, no two instances may run one user's requests concurrently, and no request may run twice.
 *
 * A table is valid from the start of its publication until the next one is confirmed active everywhere. In between,
 * either may be followed. All times are in ms on one clock.
 */
import { ownerOf, type OwnerTable } from '../src/owner-table.ts';

/** A request that an instance ran. */
export interface Run {
  readonly instance: string;
  readonly user: string;
  /** Identifies the request, wherever it runs. */
  readonly request: string;
  readonly began: number;
  readonly ended: number;
}

export interface Published {
  readonly table: OwnerTable;
  /** When its publication started, and when it was active on all routers. */
  readonly began: number;
  readonly active: number;
}

/**
 * Returns one sentence for each violation.
 * @param tables in epoch order, with the first one active before all runs
 */
export function ownerConflicts(runs: readonly Run[], tables: readonly Published[]): string[] {
  const inOrder = runs.toSorted((a, b) => a.began - b.began);
  const byUser = [...Map.groupBy(inOrder, ({ user }) => user).values()];
  return [
    ...inOrder.filter((run) => !ownedThen(run, tables)).map((run) => `${words(run)}, who did not own it`),
    ...byUser.flatMap(overlaps),
    ...repeated(inOrder).map((run) => `${words(run)}, a second time`),
  ];
}

function ownedThen({ instance, user, began, ended }: Run, tables: readonly Published[]): boolean {
  return tables.some(({ table, began: from }, n) => {
    const until = tables[n + 1]?.active ?? Infinity;
    return from <= ended && began <= until && ownerOf(table, user) === instance;
  });
}

/** @param runs the runs of one user, by start time */
function overlaps(runs: readonly Run[]): string[] {
  const found: string[] = [];
  const last = new Map<string, Run>();
  for (const run of runs) {
    for (const other of last.values())
      if (other.instance !== run.instance && other.ended > run.began)
        found.push(`${words(run)} while ${other.instance} ran ${other.request}`);
    const before = last.get(run.instance);
    if (before === undefined || run.ended > before.ended) last.set(run.instance, run);
  }
  return found;
}

function repeated(runs: readonly Run[]): Run[] {
  const seen = new Set<string>();
  return runs.filter(({ request }) => seen.size === seen.add(request).size);
}

const words = ({ user, request, instance }: Run): string => `${request} of ${user} was run by ${instance}`;
