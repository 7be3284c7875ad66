/** Formats numbers and times for the page. Pure. */
import type { Series } from '../view.ts';

const PRECISE = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });
const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const CLOCK = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DATE = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });

export function number(value: number | null | undefined): string {
  if (value === null || value === undefined) return '–';
  return (value < 10 ? PRECISE : WHOLE).format(value);
}

export const percent = (share: number): string => `${(100 * share).toFixed(1)}\u00A0%`;
export const clock = (at: number): string => CLOCK.format(at);
export const dateAndTime = (at: number): string => DATE.format(at);

/** The newest sample may still be incomplete, so the one before it counts too. */
export const latest = (series: Series): number | null => series.at(-1) ?? series.at(-2) ?? null;

export const MEASURES = [
  { name: 'requests', title: 'Requests', unit: '/s' },
  { name: 'errors', title: 'Errors', unit: '/s' },
  { name: 'latency', title: 'Mean latency', unit: 'ms' },
  { name: 'sessions', title: 'Sessions', unit: '' },
] as const;

export const CHARTS = [
  ...MEASURES,
  { name: 'p50', title: 'Median latency', unit: 'ms' },
  { name: 'p95', title: 'p95 latency', unit: 'ms' },
  { name: 'canaryP95', title: 'p95 of the canary', unit: 'ms' },
  { name: 'p99', title: 'p99 latency', unit: 'ms' },
] as const;

export type Measure = (typeof CHARTS)[number];
