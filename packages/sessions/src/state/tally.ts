/**
 * Counts an instance's slots and sessions incrementally. The controller polls them many times a second during a
 * handoff, and scanning all slots each time would dominate a step.
 */
import type { SlotState } from './slot-state.ts';
import { SlotSet } from './slot-set.ts';

/** The counts for `GET /state`. */
export interface KeeperState {
  readonly epoch: number;
  readonly owned: number;
  readonly second: number;
  readonly frozen: readonly number[];
  readonly frozenFor: number;
  /** The slots of which this instance is a member but not complete. */
  readonly lacking: readonly number[];
  /** The number of owned slots whose backup owner lacks a full copy. */
  readonly incomplete: number;
  readonly alone: number;
  readonly sessions: number;
  readonly pending: number;
}

export class Tally {
  #owned = 0;
  #second = 0;
  #alone = 0;
  #incomplete = 0;
  readonly #lacking = new SlotSet();
  /** The number of owned sessions in each format version. */
  readonly #formats = new Map<number, number>();

  state(others: Pick<KeeperState, 'epoch' | 'frozen' | 'frozenFor' | 'pending'>): KeeperState {
    return {
      ...others,
      owned: this.#owned,
      second: this.#second,
      alone: this.#alone,
      incomplete: this.#incomplete,
      lacking: [...this.#lacking],
      sessions: this.newer(-Infinity),
    };
  }

  /** Counts the owned sessions whose format is newer than `formatVersion`. */
  newer(formatVersion: number): number {
    let count = 0;
    for (const [format, sessions] of this.#formats) if (format > formatVersion) count += sessions;
    return count;
  }

  /** Must be called with -1 before a table changes a slot's state, and with 1 afterwards. */
  count(state: SlotState | undefined, by: 1 | -1): void {
    if (state === undefined) return;
    if (!state.isCurrent) {
      if (by === 1) this.#lacking.add(state.slot);
      else this.#lacking.delete(state.slot);
    }
    if (state.role === 'second') {
      this.#second += by;
      return;
    }
    this.#owned += by;
    if (state.second === undefined) this.#alone += by;
    else if (!state.isCopied) this.#incomplete += by;
    if (state.sessions === undefined) return;
    for (const { formatVersion } of state.sessions.values()) this.countSession(formatVersion, by);
  }

  /** Records that a session was added to or removed from an owned slot. */
  countSession(formatVersion: number | undefined, by: 1 | -1): void {
    if (formatVersion !== undefined)
      this.#formats.set(formatVersion, (this.#formats.get(formatVersion) ?? 0) + by);
  }

  /** Records whether an owned slot's backup owner has a full copy. */
  setCopied(state: SlotState, isCopied: boolean): void {
    if (state.isCopied === isCopied) return;
    state.isCopied = isCopied;
    this.#incomplete += isCopied ? -1 : 1;
  }

  /** Records that this instance now has every acknowledged write of a slot. */
  setCurrent(state: SlotState): void {
    state.isCurrent = true;
    this.#lacking.delete(state.slot);
  }
}
