/** Keeps the figures of the last day in memory. The older they are, the longer are the periods that they are summed over. Pure. */
import { isSlower, sumOf, type Figures, type StatementReport } from './query-figures.ts';

/** The times are in ms since the epoch. */
export interface Period extends Figures {
  readonly from: number;
  readonly to: number;
}

export interface StoredStatement {
  readonly service: string;
  readonly version: string;
  readonly shape: string;
  /** The oldest first. */
  readonly periods: readonly Period[];
}

export const KEPT_MS = 24 * 3_600_000;
const SHORTEST_PERIOD = 4_000;
const MOST_PERIODS = 60;
/** Beyond this many, the statements that have not run for the longest are forgotten. */
export const MOST_STATEMENTS = 3_000;

export class QueryStore {
  /** A statement moves to the end whenever it is reported. */
  readonly #statements = new Map<string, StoredStatement>();
  readonly #firstSeen = new Map<string, number>();
  /** When it began to record. */
  readonly since: number;

  constructor(now: number) {
    this.since = now;
  }

  get statements(): StoredStatement[] {
    return [...this.#statements.values()];
  }

  /** Returns when a version's first statement was reported, which orders the versions. */
  firstSeen({ service, version }: Pick<StoredStatement, 'service' | 'version'>): number {
    return this.#firstSeen.get(`${service} ${version}`) ?? 0;
  }

  add(service: string, { span, statements }: StatementReport, now: number): void {
    for (const { version, shape, ...figures } of statements) {
      const key = `${service} ${version} ${shape}`;
      const periods = [
        ...(this.#statements.get(key)?.periods ?? []),
        { ...figures, from: now - span, to: now },
      ];
      this.#statements.delete(key);
      this.#statements.set(key, { service, version, shape, periods: coarsened(periods, now) });
      if (!this.#firstSeen.has(`${service} ${version}`))
        this.#firstSeen.set(`${service} ${version}`, now - span);
    }
    for (const [key, { periods }] of this.#statements) {
      if (this.#statements.size <= MOST_STATEMENTS && (periods.at(-1)?.to ?? 0) > now - KEPT_MS) break;
      this.#statements.delete(key);
    }
  }
}

/**
 * Neighbours become one period once that is older than it is long, which leaves about 25 for a day. Those with clearly different
 * durations stay apart while there is room, because a release may lie between them.
 */
function coarsened(periods: readonly Period[], now: number): Period[] {
  const kept: Period[] = [];
  for (const period of periods.filter(({ to }) => to > now - KEPT_MS)) {
    const last = kept.at(-1);
    const from = Math.min(last?.from ?? 0, period.from);
    // Several instances report the same seconds.
    const isDue = last !== undefined && period.to - from <= Math.max(now - period.to, SHORTEST_PERIOD);
    if (isDue && (periods.length > MOST_PERIODS || !isSlower(last, period)))
      kept[kept.length - 1] = { ...sumOf([last, period]), from, to: period.to };
    else kept.push(period);
  }
  return kept;
}
