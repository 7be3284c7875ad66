/** The interface of a benchmark. */
import type { Measurement } from './measurement.ts';

export interface Bench {
  /** A short description of what it measures. */
  readonly title: string;
  /** Takes the measurements and cleans up. It reports its progress through `progress`. */
  readonly run: (progress: (text: string) => void) => Promise<Measurement[]>;
}

/**
 * The published start and stop times, in seconds, of an application that is only the template:
 * https://github.com/microsoft/aspire/issues/16704.
 */
export const EMPTY_ASPIRE = { name: 'an empty .NET Aspire application', start: 9.5, stop: 10.3 } as const;
