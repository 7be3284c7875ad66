/** Summarizes a database's activity from repeated samples of its process list. Pure. */
import { shapeInAnyMode, shortened } from './statement-shape.ts';

/** One row of MariaDB's process list. */
export interface ProcessListEntry {
  readonly command: string;
  readonly state: string;
  /** How long it has been in that state, in ms. */
  readonly time: number;
  readonly statement: string;
  readonly inTransaction: boolean;
}

/** The server's cumulative counters since it started. */
export interface ServerCounters {
  /** The `performance.now()` at which they were read. */
  readonly at: number;
  readonly statements: number;
  readonly commits: number;
  /** The total time that statements have waited for row locks, in ms. */
  readonly lockWaits: number;
  /** The number of connections refused because of `max_connections`. */
  readonly refused: number;
  readonly mostConnections: number;
}

export interface DatabaseUse {
  /** The average number of the application's connections, and of those that were running a statement. */
  readonly connections: number;
  readonly active: number;
  /** The average number of connections that were idle in a transaction. */
  readonly held: number;
  /**
   * How many active connections were waiting for a commit to reach the disk, and how many for a replica's
   * acknowledgement.
   */
  readonly committing: number;
  readonly acknowledging: number;
  /** How many were running a `SELECT` outside a transaction. */
  readonly reading: number;
  /** How many connections were waiting for a row lock. */
  readonly locked: number;
  /** Statements per second, and COMMIT statements per second. An autocommitted write does not count as a COMMIT. */
  readonly statements: number;
  readonly commits: number;
  readonly refused: number;
  readonly mostConnections: number;
  /** The statement that the active connections spent most of their time on, with its estimated duration in ms. */
  readonly busiest?: BusyStatement;
}

export interface BusyStatement {
  readonly statement: string;
  /** The average number of connections that were running it. */
  readonly active: number;
  readonly time: number;
}

const WAITS_FOR_REPLICA = /semi-?sync|ACK/i;
const WAITS_FOR_DISK = /commit|group commit|updating status/i;
const READS = /^[\s(]*(?:\/\*.*?\*\/\s*)?(?:select|with)\b/is;
const ENDS_TRANSACTION = /^commit\b/i;
/**
 * At a random sample, this fraction of the statements has run for at most this fraction of its duration. The median
 * could be off by a factor of two when statements start together.
 */
const QUANTILE = 0.75;

export function databaseUse(
  samples: readonly (readonly ProcessListEntry[])[],
  before: ServerCounters,
  after: ServerCounters,
): DatabaseUse {
  const running = samples.flat().filter(({ command }) => command === 'Query' || command === 'Execute');
  const average = (count: number): number => count / Math.max(1, samples.length);
  const acknowledging = running.filter(({ state }) => WAITS_FOR_REPLICA.test(state));
  const committing = running.filter((one) => !acknowledging.includes(one) && isCommitting(one));
  const executing = running.filter((one) => !acknowledging.includes(one) && !isCommitting(one));
  const seconds = Math.max(1, after.at - before.at) / 1000;
  // The counters restart from 0 if the server restarted in between.
  const since = (counter: keyof ServerCounters): number => Math.max(0, after[counter] - before[counter]);
  const busiest = busiestOf(executing);
  return {
    connections: average(samples.flat().length),
    active: average(running.length),
    held: average(samples.flat().filter((one) => one.inTransaction && !running.includes(one)).length),
    committing: average(committing.length),
    acknowledging: average(acknowledging.length),
    reading: average(executing.filter((one) => !one.inTransaction && READS.test(one.statement)).length),
    locked: since('lockWaits') / 1000 / seconds,
    statements: since('statements') / seconds,
    commits: since('commits') / seconds,
    refused: since('refused'),
    mostConnections: after.mostConnections,
    ...(busiest === undefined ? {} : { busiest: { ...busiest, active: average(busiest.active) } }),
  };
}

function isCommitting({ state, statement }: ProcessListEntry): boolean {
  return WAITS_FOR_DISK.test(state) || ENDS_TRANSACTION.test(statement);
}

function busiestOf(executing: readonly ProcessListEntry[]): BusyStatement | undefined {
  const byShape = Map.groupBy(executing, ({ statement }) => shapeInAnyMode(statement));
  const [most] = [...byShape].toSorted(([, a], [, b]) => b.length - a.length);
  if (most === undefined) return undefined;
  const times = most[1].map(({ time }) => time).toSorted((a, b) => a - b);
  const time = (times[Math.floor(times.length * QUANTILE)] ?? 0) / QUANTILE;
  return { statement: shortened(most[0], 160), active: most[1].length, time };
}
