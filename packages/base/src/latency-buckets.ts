/** The histogram in which routers count response times. Pure. */

/** The upper bounds in ms. The last bucket also has everything slower. */
export const LATENCY_BOUNDS: readonly number[] = [
  1, 2, 3, 5, 7, 10, 15, 20, 30, 50, 70, 100, 150, 200, 300, 500, 700, 1_000, 1_500, 2_000, 3_000, 5_000,
  10_000, 30_000, 60_000,
];

/** The number of responses in each bucket. Missing entries are 0. */
export type Histogram = readonly number[];

export function total(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

export function growthOf(before: Histogram, after: Histogram): Histogram {
  return after.map((count, at) => Math.max(0, count - (before[at] ?? 0)));
}

/** Interpolates within a bucket, as Prometheus does. Returns NaN for an empty histogram. */
export function percentile(histogram: Histogram, percent: number): number {
  let left = (total(histogram) * percent) / 100;
  for (const [at, bound] of LATENCY_BOUNDS.entries()) {
    const count = histogram[at] ?? 0;
    const lower = LATENCY_BOUNDS[at - 1] ?? 0;
    if (count > 0 && left <= count) return lower + ((bound - lower) * left) / count;
    left -= count;
  }
  return NaN;
}
