/**
 * Ranges of slots. Most tables consist of a few long ranges with the same owner, so working by range avoids visiting
 * every slot.
 */

/** A range of slots. `to` is exclusive. */
export interface SlotRange {
  readonly from: number;
  readonly to: number;
}

/** Up to this many values are compared one by one. A memory comparison only pays off for long ranges. */
const SHORT = 64;

/** Returns the first index after `from` with a different value, or `limit` if there is none before it. */
export function rangeEnd(values: Uint16Array, from: number, limit = values.length): number {
  const near = Math.min(limit, from + SHORT);
  const end = scanned(values, from, near);
  return end < near || near === limit ? end : scanned(values, nearEnd(values, near - 1, limit), limit);
}

function scanned(values: Uint16Array, from: number, limit: number): number {
  const value = values[from];
  let to = from + 1;
  while (to < limit && values[to] === value) to += 1;
  return to;
}

/**
 * Finds an index shortly before the end of the range by binary search. A span is constant if it equals itself shifted
 * by one.
 */
function nearEnd(values: Uint16Array, from: number, limit: number): number {
  const bytes = Buffer.from(values.buffer, values.byteOffset, values.byteLength);
  let inside = from;
  let last = limit - 1;
  while (last - inside > SHORT) {
    const middle = (inside + last) >> 1;
    const isSame =
      values[middle] === values[inside] &&
      bytes.compare(bytes, 2 * inside, 2 * middle, 2 * inside + 2, 2 * middle + 2) === 0;
    if (isSame) inside = middle;
    else last = middle;
  }
  return inside;
}

/** Calls `visit` for each range of equal values, in order. */
export function eachRange(
  values: Uint16Array,
  visit: (value: number, from: number, to: number) => void,
): void {
  for (let from = 0, to = 0; from < values.length; from = to) {
    to = rangeEnd(values, from);
    visit(values[from] ?? 0, from, to);
  }
}

/** Like `eachRange`, for the ranges in which neither of two equally long arrays changes. */
export function eachCommonRange(
  first: Uint16Array,
  second: Uint16Array,
  visit: (ofFirst: number, ofSecond: number, from: number, to: number) => void,
): void {
  eachRange(first, (value, start, limit) => {
    for (let from = start, to = start; from < limit; from = to) {
      to = rangeEnd(second, from, limit);
      visit(value, second[from] ?? 0, from, to);
    }
  });
}

/** Lists every slot in these ranges. */
export function slotsOf(stretches: readonly SlotRange[]): number[] {
  const slots: number[] = [];
  for (const { from, to } of stretches) for (let slot = from; slot < to; slot += 1) slots.push(slot);
  return slots;
}

export function lengthOf(stretches: readonly SlotRange[]): number {
  return stretches.reduce((sum, { from, to }) => sum + to - from, 0);
}
