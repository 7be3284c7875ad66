/** A benchmark's results, and simple statistics. Pure. */

export interface Measurement {
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  /** The baseline's value, in the same unit. `about` describes the baseline. */
  readonly peer?: number;
  /** The upper bound for `value`. */
  readonly goal?: number;
  /** A description of what was measured, how often, and against which baseline. */
  readonly about?: string;
}

/** A measurement in the JSON output. Fields that do not apply are null. */
export interface ReportedMeasurement {
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  readonly peer: number | null;
  /** `value` divided by `peer`. */
  readonly ratio: number | null;
  readonly goal: number | null;
  readonly met: boolean | null;
}

export function reported({ name, value, unit, peer, goal }: Measurement): ReportedMeasurement {
  return {
    name,
    value: significant(value),
    unit,
    peer: peer === undefined ? null : significant(peer),
    ratio: peer === undefined ? null : significant(value / peer),
    goal: goal === undefined ? null : significant(goal),
    met: goal === undefined ? null : value <= goal,
  };
}

/** @throws RangeError if there are no values */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.slice(Math.floor((sorted.length - 1) / 2), Math.floor(sorted.length / 2) + 1);
  if (middle.length === 0) throw new RangeError('no values');
  return middle.reduce((sum, value) => sum + value, 0) / middle.length;
}

/** Describes the range and number of the values. */
export function spread(values: readonly number[]): string {
  return `${format(Math.min(...values))} to ${format(Math.max(...values))} in ${values.length}`;
}

/** Rounds to four significant digits, because more would be noise. */
export function significant(value: number): number {
  return Number(value.toPrecision(4));
}

export function format(value: number): string {
  return String(Number(value.toPrecision(3)));
}
