/** The recent past of an application: its traffic, and the changes that may explain it. */

/** How far back the history goes, and the time between two samples, in ms. */
export const HISTORY_SPAN = 3_600_000;
export const SAMPLE_INTERVAL = 10_000;

/** A service's traffic. Each list has one value for each of `History.times`, and null where nothing was recorded. */
export interface ServiceTraffic {
  readonly service: string;
  /** Requests per second. */
  readonly requests: readonly (number | null)[];
  /** Responses with a status of 500 or more, per second. */
  readonly errors: readonly (number | null)[];
  /** The time until the response headers arrive, in ms, as HAProxy's moving average over recent requests. */
  readonly latency: readonly (number | null)[];
  /** The number of sessions. It is absent for a stateless service. */
  readonly sessions?: readonly (number | null)[];
}

export interface TimelineEvent {
  /** The time in ms since the epoch. */
  readonly at: number;
  readonly kind: 'release' | 'rollback' | 'scaling' | 'failover' | 'migration' | 'crash' | 'session-loss';
  /** A service, an instance or a component. */
  readonly part: string;
  readonly text: string;
}

export interface History {
  /** Ascending multiples of `SAMPLE_INTERVAL`, in ms since the epoch. */
  readonly times: readonly number[];
  readonly traffic: readonly ServiceTraffic[];
  /** Oldest first. */
  readonly events: readonly TimelineEvent[];
  /** Why something is missing, such as a permission that the caller lacks. */
  readonly notes: readonly string[];
}
