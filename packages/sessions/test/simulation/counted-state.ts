/** Recounts an instance's state slot by slot, to check its incremental counters. */
import assert from 'node:assert/strict';
import type { SlotState } from '../../src/state/slot-state.ts';
import type { SessionKeeper } from '../../src/state/keeper.ts';
import type { KeeperState } from '../../src/state/tally.ts';

/**
 * Returns a keeper's state.
 * @throws AssertionError if it differs from the recount
 */
export function countedState(keeper: SessionKeeper, slots: number): KeeperState {
  const state = keeper.state();
  const holds = Array.from({ length: slots }, (_, slot) => keeper.held(slot) ?? []).flat();
  const owned = holds.filter(({ role }) => role === 'owner');
  const slotsOf = (some: readonly Readonly<SlotState>[]): number[] => some.map(({ slot }) => slot);
  const sum = (size: (hold: Readonly<SlotState>) => number | undefined): number =>
    owned.reduce((total, hold) => total + (size(hold) ?? 0), 0);
  assert.deepEqual(
    { ...state, frozen: ascending(state.frozen), lacking: ascending(state.lacking) },
    {
      epoch: keeper.epoch,
      owned: owned.length,
      second: holds.length - owned.length,
      frozen: slotsOf(holds.filter(({ frozenFor }) => frozenFor > 0)),
      frozenFor: Math.max(0, ...holds.map(({ frozenFor }) => frozenFor)),
      lacking: slotsOf(holds.filter(({ isCurrent }) => !isCurrent)),
      incomplete: owned.filter(({ second, isCopied }) => second !== undefined && !isCopied).length,
      alone: owned.filter(({ second }) => second === undefined).length,
      sessions: sum(({ sessions }) => sessions?.size),
      pending: sum(({ pending }) => pending?.size),
    },
  );
  return state;
}

function ascending(slots: readonly number[]): number[] {
  return slots.toSorted((a, b) => a - b);
}
