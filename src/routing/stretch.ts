/** Most tables are a few long stretches of slots with the same owner. Whoever goes by those need not look at each slot. */

/** From one slot up to another, which is not part of it. */
export interface Stretch {
  readonly from: number;
  readonly to: number;
}

/** So many values are compared one by one: to compare memory pays for long stretches only. */
const SHORT = 64;

/** The first place after `from` with another value, or `limit` if there is none before it. */
export function stretchEnd(values: Uint16Array, from: number, limit = values.length): number {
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

/** A place of the stretch shortly before its end, found by halves: a range has one value if it equals itself moved by one. */
function nearEnd(values: Uint16Array, from: number, limit: number): number {
  const bytes = Buffer.from(values.buffer, values.byteOffset, values.byteLength);
  let [inside, last] = [from, limit - 1];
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

/** Calls `visit` for each stretch, in their order. */
export function eachStretch(
  values: Uint16Array,
  visit: (value: number, from: number, to: number) => void,
): void {
  for (let from = 0, to = 0; from < values.length; from = to) {
    to = stretchEnd(values, from);
    visit(values[from] ?? 0, from, to);
  }
}

/** As `eachStretch`, for the stretches in which neither of two columns of the same length changes. */
export function eachCommonStretch(
  first: Uint16Array,
  second: Uint16Array,
  visit: (ofFirst: number, ofSecond: number, from: number, to: number) => void,
): void {
  eachStretch(first, (value, start, limit) => {
    for (let from = start, to = start; from < limit; from = to) {
      to = stretchEnd(second, from, limit);
      visit(value, second[from] ?? 0, from, to);
    }
  });
}

/** Each slot of these stretches. */
export function slotsOf(stretches: readonly Stretch[]): number[] {
  const slots: number[] = [];
  for (const { from, to } of stretches) for (let slot = from; slot < to; slot += 1) slots.push(slot);
  return slots;
}

export function lengthOf(stretches: readonly Stretch[]): number {
  return stretches.reduce((sum, { from, to }) => sum + to - from, 0);
}
