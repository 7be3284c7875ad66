/** The recent past of an application: its traffic, and the changes that may explain it. */

/** How far back the history goes, and the time between two samples, in ms. */
export const HISTORY_SPAN = 3_600_000;
export const SAMPLE_INTERVAL = 10_000;

/** The percentiles of the response time in ms: of the stable version, and of a canary. Each is absent if it has no value. */
export const PERCENTILES = ['p50', 'p95', 'p99', 'canaryP95'] as const;

export type Percentiles = Readonly<Partial<Record<(typeof PERCENTILES)[number], readonly (number | null)[]>>>;

/** Percentiles cannot be added up, so several routers or services are shown by their highest. */
export function highestPercentiles(
  length: number,
  parts: readonly { own: Percentiles; offset: number }[],
): Percentiles {
  const present = PERCENTILES.filter((name) => parts.some(({ own }) => own[name] !== undefined));
  const highest = (name: keyof Percentiles, index: number): number | null => {
    const values = parts.flatMap(({ own, offset }) => own[name]?.[index + offset] ?? []);
    return values.length === 0 ? null : Math.max(...values);
  };
  return Object.fromEntries(
    present.map((name) => [name, Array.from({ length }, (_, index) => highest(name, index))]),
  );
}

/** A service's traffic. Each list has one value for each of `History.times`, and null where nothing was recorded. */
export interface ServiceTraffic extends Percentiles {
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
  readonly kind:
    | 'release'
    | 'rollback'
    | 'scaling'
    | 'failover'
    | 'switchover'
    | 'server-down'
    | 'maintenance'
    | 'start'
    | 'migration'
    | 'failed-migration'
    | 'restore'
    | 'failed-restore'
    | 'crash'
    | 'session-loss';
  /** A service, an instance or a component. */
  readonly part: string;
  readonly text: string;
}

/** An event that only the command which causes it knows about. */
export interface RestoreEvent extends Omit<TimelineEvent, 'at'> {
  readonly kind: 'restore' | 'failed-restore';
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
