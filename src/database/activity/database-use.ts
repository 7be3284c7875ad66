/** What the database was doing while it was looked at, again and again. Pure. */
import { statementShape } from './statement-shape.ts';

/** One connection as MariaDB's process list has it. */
export interface Connection {
  readonly command: string;
  readonly state: string;
  /** For how long it has been in that state; ms. */
  readonly time: number;
  readonly statement: string;
  readonly inTransaction: boolean;
}

/** Counters of the server since its start. */
export interface ServerCounters {
  /** `performance.now()`, ms. */
  readonly at: number;
  readonly statements: number;
  readonly commits: number;
  /** Time that statements have waited for rows which others had locked; ms. */
  readonly lockWaits: number;
  /** Connections that were refused because there were `max_connections`. */
  readonly refused: number;
  readonly mostConnections: number;
}

export interface DatabaseUse {
  /** Connections of the application, and those that were at work, on average. */
  readonly connections: number;
  readonly active: number;
  /** Connections that did nothing, but were kept by a transaction that goes on. */
  readonly held: number;
  /** Of those at work, how many waited for a commit to be on the disk, or for a replica to have it. */
  readonly committing: number;
  readonly acknowledging: number;
  /** How many waited for a row that another one had locked. */
  readonly locked: number;
  /** Statements a second, and those of them that are COMMIT; a write outside a transaction has none. */
  readonly statements: number;
  readonly commits: number;
  readonly refused: number;
  readonly mostConnections: number;
  /** What took most of the time of the connections at work, and for how long it was seen to run; ms. */
  readonly busiest?: BusyStatement;
}

export interface BusyStatement {
  readonly statement: string;
  /** Connections that were at it, on average. */
  readonly active: number;
  readonly time: number;
}

const WAITS_FOR_REPLICA = /semi-?sync|ACK/i;
const WAITS_FOR_DISK = /commit|group commit|updating status/i;
const ENDS_TRANSACTION = /^commit\b/i;
/**
 * Seen at moments by chance, this share of the statements has run for at most this share of its time. The median would be off
 * by up to twice the time when statements begin together.
 */
const QUANTILE = 0.75;

export function databaseUse(
  looks: readonly (readonly Connection[])[],
  before: ServerCounters,
  after: ServerCounters,
): DatabaseUse {
  const atWork = looks.flat().filter(({ command }) => command === 'Query' || command === 'Execute');
  const average = (count: number): number => count / Math.max(1, looks.length);
  const acknowledging = atWork.filter(({ state }) => WAITS_FOR_REPLICA.test(state));
  const committing = atWork.filter((one) => !acknowledging.includes(one) && isCommitting(one));
  const running = atWork.filter((one) => !acknowledging.includes(one) && !isCommitting(one));
  const seconds = Math.max(1, after.at - before.at) / 1000;
  // A server that was started meanwhile counts from 0.
  const since = (counter: keyof ServerCounters): number => Math.max(0, after[counter] - before[counter]);
  const busiest = busiestOf(running);
  return {
    connections: average(looks.flat().length),
    active: average(atWork.length),
    held: average(looks.flat().filter((one) => one.inTransaction && !atWork.includes(one)).length),
    committing: average(committing.length),
    acknowledging: average(acknowledging.length),
    locked: since('lockWaits') / 1000 / seconds,
    statements: since('statements') / seconds,
    commits: since('commits') / seconds,
    refused: since('refused'),
    mostConnections: after.mostConnections,
    ...(busiest === undefined ? {} : { busiest: { ...busiest, active: average(busiest.active) } }),
  };
}

function isCommitting({ state, statement }: Connection): boolean {
  return WAITS_FOR_DISK.test(state) || ENDS_TRANSACTION.test(statement);
}

function busiestOf(running: readonly Connection[]): BusyStatement | undefined {
  const byShape = Map.groupBy(running, ({ statement }) => statementShape(statement));
  const [most] = [...byShape].toSorted(([, a], [, b]) => b.length - a.length);
  if (most === undefined) return undefined;
  const times = most[1].map(({ time }) => time).toSorted((a, b) => a - b);
  const time = (times[Math.floor(times.length * QUANTILE)] ?? 0) / QUANTILE;
  return { statement: most[0], active: most[1].length, time };
}
