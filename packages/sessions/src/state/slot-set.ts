/**
 * A set of slots, as an array of flags. A table can change every slot while users wait, and a `Set` of numbers takes
 * ten times as long.
 */
import { SLOTS } from '../protocol/slot.ts';

export class SlotSet implements Iterable<number> {
  readonly #has = new Uint8Array(SLOTS);
  #size = 0;
  /** Where the next iteration starts, so that no slot starves when iterations end early. */
  #next = 0;

  get size(): number {
    return this.#size;
  }

  add(slot: number): void {
    if (this.#has[slot] === 1) return;
    this.#has[slot] = 1;
    this.#size += 1;
  }

  delete(slot: number): void {
    if (this.#has[slot] !== 1) return;
    this.#has[slot] = 0;
    this.#size -= 1;
  }

  /** Yields each slot once, starting where the last iteration stopped. */
  *[Symbol.iterator](): Generator<number> {
    const began = this.#next;
    for (const [from, to] of [
      [began, SLOTS],
      [0, began],
    ] as const) {
      for (let slot = this.#from(from); slot < to; slot = this.#from(slot + 1)) {
        this.#next = slot;
        yield slot;
        this.#next = slot + 1;
      }
    }
  }

  #from(slot: number): number {
    if (this.#size === 0) return SLOTS;
    const found = this.#has.indexOf(1, slot);
    return found === -1 ? SLOTS : found;
  }
}
