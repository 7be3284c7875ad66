/** Decides whether the server is too busy for a backfill, from its current and previous status. */

import type { Connection, RowDataPacket } from 'mysql2/promise';

/** More concurrent statements than this are unusual for a healthy database. */
const mostThreads = 25;
/**
 * When the redo log is full, every statement waits for pages to be flushed. A healthy server under sustained writes
 * keeps it about seven eighths full, because it has no reason to flush sooner.
 */
const fullLog = 0.95;
/** A full redo log throttles at most this many checks in a row, because an idle server may never flush its pages. */
const maxFullLogChecks = 10;
/** The weight of a new sample in the moving average. A single sample is too noisy. */
const newCountWeight = 0.2;

const variables = [
  'Threads_running',
  'wsrep_flow_control_paused_ns',
  'Innodb_checkpoint_age',
  'Innodb_checkpoint_max_age',
] as const;

/** The server's status variables. Not every server has all of them. */
export type LoadStatus = Readonly<Partial<Record<(typeof variables)[number], number>>>;

export class ServerLoad {
  readonly #connection: Connection;
  #status: LoadStatus | undefined;
  #others = 0;
  #throttledChecks = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** The smoothed number of other running statements. */
  get others(): number {
    return this.#others;
  }

  /** Returns the reason to wait, or undefined if there is none. */
  async obstacle(): Promise<string | undefined> {
    const names = variables.map((name) => `'${name}'`).join(', ');
    const [rows] = await this.#connection.query<RowDataPacket[]>(
      `SHOW GLOBAL STATUS WHERE Variable_name IN (${names})`,
    );
    const before = this.#status;
    this.#status = Object.fromEntries(
      rows.map((row) => [String(row['Variable_name']), Number(row['Value'])]),
    );
    this.#others = smoothed(before && this.#others, othersIn(this.#status));
    const obstacle = loadObstacle(this.#status, before, this.#throttledChecks);
    this.#throttledChecks = obstacle === undefined ? 0 : this.#throttledChecks + 1;
    return obstacle;
  }
}

/**
 * Returns the reason to wait, given the current and previous status. `throttledChecks` counts the consecutive checks
 * that found one. Pure.
 */
export function loadObstacle(
  status: LoadStatus,
  before: LoadStatus | undefined,
  throttledChecks = 0,
): string | undefined {
  const threads = status.Threads_running ?? 0;
  if (threads > mostThreads) return `${threads} statements are running on the server`;
  const pausedNs = status.wsrep_flow_control_paused_ns ?? 0;
  if (pausedNs > (before?.wsrep_flow_control_paused_ns ?? Infinity)) return 'a node of the cluster is behind';
  return throttledChecks < maxFullLogChecks && isLogFull(status)
    ? 'the redo log of the server is nearly full'
    : undefined;
}

function isLogFull(status: LoadStatus): boolean {
  const { Innodb_checkpoint_age: age = 0, Innodb_checkpoint_max_age: most = Infinity } = status;
  return age > fullLog * most;
}

/** One of the running threads is the one that reads the status. */
function othersIn({ Threads_running: threads = 1 }: LoadStatus): number {
  return Math.max(0, threads - 1);
}

/** Returns an exponential moving average. Pure. */
export function smoothed(before: number | undefined, now: number): number {
  return before === undefined ? now : before + newCountWeight * (now - before);
}
