/** Latency histograms (HDR) with three significant digits. Unlike percentiles, they can be merged. */
import {
  build,
  decodeFromCompressedBase64,
  encodeIntoCompressedBase64,
  type Histogram,
} from 'hdr-histogram-js';

/** Longer latencies are clamped to this, in µs. */
const LONGEST = 60_000_000;

export function newHistogram(): Histogram {
  return build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: LONGEST,
    numberOfSignificantValueDigits: 3,
  });
}

export function record(histogram: Histogram, ms: number): void {
  histogram.recordValue(Math.min(LONGEST, Math.max(0, Math.round(ms * 1000))));
}

export function encoded(histogram: Histogram): string {
  return encodeIntoCompressedBase64(histogram);
}

/** Merges encoded histograms into one. */
export function merged(texts: readonly string[]): Histogram {
  const all = newHistogram();
  for (const text of texts) all.add(decodeFromCompressedBase64(text));
  return all;
}

/** Returns a percentile in ms, or 0 for an empty histogram. */
export function percentile(histogram: Histogram, percent: number): number {
  return histogram.totalCount === 0 ? 0 : histogram.getValueAtPercentile(percent) / 1000;
}
