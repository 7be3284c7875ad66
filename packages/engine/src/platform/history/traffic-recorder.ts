/** Turns successive readings of a router's counters into the traffic of the last hour. Pure. */
import { growthOf, percentile, type Histogram } from '@holdfast/base/metrics';
import type { ServiceCounters, TrafficCounters } from '@holdfast/router/runtime';
import {
  HISTORY_SPAN,
  SAMPLE_INTERVAL,
  type History,
  type ServiceTraffic,
  PERCENTILES,
  type Percentiles,
} from '../history.ts';

export type Traffic = Pick<History, 'times' | 'traffic'>;

const SLOTS = HISTORY_SPAN / SAMPLE_INTERVAL;
const OPTIONAL = ['sessions', ...PERCENTILES] as const;
const FIGURES = ['requests', 'errors', 'latency', ...OPTIONAL] as const;

type Figure = (typeof FIGURES)[number];
/** One ring buffer for each figure, in which NaN means that nothing was recorded. */
type Rings = Record<Figure, Float32Array>;

/** Returns the sample time that is nearest to `at`. */
export function sampleTime(at: number): number {
  return Math.round(at / SAMPLE_INTERVAL) * SAMPLE_INTERVAL;
}

/** Returns the sample times from `first` to `last`, or those of the last hour if there are more. */
export function timesBetween(first: number, last: number): number[] {
  const length = Math.max(0, Math.min(SLOTS, (last - first) / SAMPLE_INTERVAL + 1));
  return Array.from({ length }, (_, index) => last - (length - 1 - index) * SAMPLE_INTERVAL);
}

export function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}

export class TrafficRecorder {
  /** The time of the sample in each slot of the rings. */
  readonly #times = new Float64Array(SLOTS).fill(NaN);
  readonly #services = new Map<string, Rings>();
  #last: { readonly at: number; readonly counters: TrafficCounters } | undefined;

  /** The first reading only sets the baseline, and so does one after a gap, whose requests have no known time. */
  record(at: number, counters: TrafficCounters): void {
    const last = this.#last;
    if (last !== undefined && sampleTime(at) === sampleTime(last.at)) return;
    this.#last = { at, counters };
    if (last === undefined || sampleTime(at) !== sampleTime(last.at) + SAMPLE_INTERVAL) return;
    const slot = slotOf(sampleTime(at));
    this.#times[slot] = sampleTime(at);
    this.#clear(slot, counters);
    const before = last.counters.worker === counters.worker ? last.counters : undefined;
    for (const [service, now] of counters.services) {
      const rings = this.#ringsOf(service);
      const figures = {
        ...figuresOf(before?.services.get(service), now, (at - last.at) / 1_000),
        ...percentilesOf(service, before, counters),
      };
      for (const figure of FIGURES) rings[figure][slot] = figures[figure];
    }
  }

  /** Returns the samples of the hour before `now`. */
  traffic(now: number): Traffic {
    const known = this.#times.filter((time) => time > now - HISTORY_SPAN && time <= sampleTime(now));
    if (known.length === 0) return { times: [], traffic: [] };
    const times = timesBetween(Math.min(...known), Math.max(...known));
    const values = (ring: Float32Array): (number | null)[] =>
      times.map((time) => {
        const value = this.#times[slotOf(time)] === time ? (ring[slotOf(time)] ?? NaN) : NaN;
        return Number.isNaN(value) ? null : rounded(value);
      });
    const traffic = [...this.#services].map(([service, rings]): ServiceTraffic => ({
      service,
      requests: values(rings.requests),
      errors: values(rings.errors),
      latency: values(rings.latency),
      ...Object.fromEntries(
        OPTIONAL.filter((name) => !rings[name].every(Number.isNaN)).map((name) => [
          name,
          values(rings[name]),
        ]),
      ),
    }));
    return { times, traffic };
  }

  /** Empties a slot, and forgets the removed services that have no sample left. */
  #clear(slot: number, { services }: TrafficCounters): void {
    for (const [service, rings] of this.#services) {
      for (const figure of FIGURES) rings[figure][slot] = NaN;
      if (!services.has(service) && rings.requests.every(Number.isNaN)) this.#services.delete(service);
    }
  }

  #ringsOf(service: string): Rings {
    const rings =
      this.#services.get(service) ??
      (Object.fromEntries(FIGURES.map((name) => [name, emptyRing()])) as Rings);
    this.#services.set(service, rings);
    return rings;
  }
}

function emptyRing(): Float32Array {
  return new Float32Array(SLOTS).fill(NaN);
}

function slotOf(time: number): number {
  return (time / SAMPLE_INTERVAL) % SLOTS;
}

function figuresOf(
  before: ServiceCounters | undefined,
  now: ServiceCounters,
  seconds: number,
): Record<Exclude<Figure, keyof Percentiles>, number> {
  const base =
    before !== undefined && before.responses <= now.responses ? before : { responses: 0, errors: 0 };
  const responses = now.responses - base.responses;
  return {
    requests: responses / seconds,
    errors: Math.max(0, now.errors - base.errors) / seconds,
    latency: responses === 0 ? NaN : now.latency,
    sessions: now.sessions ?? NaN,
  };
}

function percentilesOf(
  service: string,
  before: TrafficCounters | undefined,
  now: TrafficCounters,
): Record<keyof Percentiles, number> {
  const growth = (key: string): Histogram =>
    growthOf(before?.histograms?.[key] ?? [], now.histograms?.[key] ?? []);
  const stable = growth(`${service}:stable`);
  const canary = growth(`${service}:canary`);
  return {
    p50: percentile(stable, 50),
    p95: percentile(stable, 95),
    p99: percentile(stable, 99),
    canaryP95: percentile(canary, 95),
  };
}
