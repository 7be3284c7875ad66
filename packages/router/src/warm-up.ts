/**
 * Slow start for new instances. An instance begins with a tenth of its share of the slots, and reaches its full share
 * when it has been ready for the warm-up time. Its progress is read from the active table, so an instance does not lose
 * slots because it was briefly unready. Pure.
 *
 * Invariant: while the set of instances is unchanged, a new instance's share never shrinks and no slot moves
 * unnecessarily.
 */
import { slotCounts, type OwnerTable } from './owner-table.ts';
import type { WeightedMember } from './tables/member.ts';

/** The weight of a fully warmed-up instance. */
export const WARM = 10;

/** An instance that may own slots. */
export interface WarmUpCandidate {
  readonly id: string;
  /** How long it has been ready, in ms, or undefined if it is not ready. */
  readonly readyFor: number | undefined;
  /** How long it has been running, in ms. */
  readonly runsFor: number;
}

/**
 * Returns the members of the next table with their current weights, where 10 means warm. An instance that has as many
 * slots as any other is warm, and all are warm if none has a slot yet. The oldest instance cannot be warmer than its
 * run time allows, so the others are measured relative to it.
 * @param warmupMs the warm-up time; with 0 all instances are warm
 */
export function warmingMembers(
  table: OwnerTable | undefined,
  candidates: readonly WarmUpCandidate[],
  warmupMs: number,
): WeightedMember[] {
  const slots = slotsById(table);
  const fullest = Math.max(0, ...candidates.map(({ id }) => slots.get(id) ?? 0));
  if (fullest === 0 || warmupMs === 0) return candidates.map(({ id }) => ({ id, weight: WARM }));
  const stepAfter = (time: number): number =>
    Math.min(WARM, 1 + Math.floor(((WARM - 1) * Math.max(0, time)) / warmupMs));
  const warmest = stepAfter(Math.max(...candidates.map(({ runsFor }) => runsFor)));
  return candidates.map(({ id, readyFor = 0 }) => {
    const present = Math.round((WARM * (slots.get(id) ?? 0)) / fullest);
    const due = Math.floor((WARM * stepAfter(readyFor)) / warmest);
    return { id, weight: Math.min(WARM, Math.max(present, due)) };
  });
}

function slotsById(table: OwnerTable | undefined): Map<string, number> {
  if (table === undefined) return new Map();
  const counts = slotCounts(table);
  return new Map(table.owners.map((owner, index) => [owner, counts[index] ?? 0]));
}
