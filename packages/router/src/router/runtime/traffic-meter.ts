/**
 * Counts a router's traffic across its reloads. Each HAProxy worker counts from zero, and takes its counts with it when it exits.
 * So the meter connects to a worker before a reload, follows it until its last client has left, and adds up all workers.
 */
import { randomUUID } from 'node:crypto';
import { sleep } from '@holdfast/base';
import { RouterUnreachable, RuntimeSocket } from '@holdfast/base/haproxy';
import { addCounts, NO_RESPONSES, type TrafficTotals } from './counters-schema.ts';
import { infoField } from './runtime-replies.ts';
import {
  COUNTER_COMMANDS,
  parseCounters,
  type ServiceCounters,
  type TrafficCounters,
} from './traffic-counters.ts';
import { WorkerConnection } from './worker-connection.ts';

/** The first and the longest pause between two readings of a worker that is replaced, in ms. Most have no client left after a moment. */
const FOLLOW_MS = { first: 50, most: 1_000 } as const;
/** A worker that has not begun to stop this many ms after a reload was not replaced. */
const STOPS_WITHIN_MS = 5_000;
/** How far `TrafficTotals.earlier` goes back, and the least time between two of its entries, in ms. */
const RECENT_MS = { span: 300_000, interval: 5_000 } as const;

type Counts = Omit<TrafficCounters, 'worker'>;

export class TrafficMeter {
  readonly #id = randomUUID();
  readonly #path: string;
  readonly #clock: () => number;
  readonly #startedAt: number;
  /** The last counters of each worker that may still count, by its pid, and the sum of all earlier ones. */
  readonly #workers = new Map<string, Counts>();
  #ended: Counts = { services: new Map() };
  /** The connection to each worker that a reload replaces, by its pid. */
  readonly #followed = new Map<string, WorkerConnection>();
  /** Newest first. */
  #earlier: readonly { readonly at: number; readonly services: TrafficTotals['services'] }[];
  /** Readings are serialised, so that a late reply cannot bring back a worker that has ended. */
  #turn: Promise<unknown> = Promise.resolve();

  /**
   * @param path the runtime socket
   * @param clock a monotonic clock, in ms
   */
  constructor(path: string, clock: () => number = () => performance.now()) {
    this.#path = path;
    this.#clock = clock;
    this.#startedAt = clock();
    this.#earlier = [{ at: this.#startedAt, services: {} }];
  }

  /**
   * Returns the sums of all workers. The latency and the sessions are those of the current one.
   * @throws RouterUnreachable
   */
  read(signal?: AbortSignal): Promise<TrafficCounters> {
    return this.#inTurn(() => this.#read(signal));
  }

  /** @throws RouterUnreachable */
  async totals(): Promise<TrafficTotals> {
    const services = countsOf(await this.read());
    const now = this.#clock();
    const earlier = this.#earlier.map((one) => ({ ago: now - one.at, services: one.services }));
    return { meter: this.#id, age: now - this.#startedAt, services, earlier };
  }

  /** Runs a reload, and follows the worker that it replaces. A worker that does not respond loses only its last counts. */
  async across<Result>(reload: () => Promise<Result>): Promise<Result> {
    const worker = await this.#inTurn(() => this.#connect()).catch(unlessUnreachable);
    const reloaded = reload();
    if (worker !== undefined) void this.#follow(worker.pid, worker.connection, reloaded);
    return reloaded;
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => undefined);
    return result;
  }

  async #read(signal: AbortSignal | undefined): Promise<TrafficCounters> {
    const current = parseCounters(
      await new RuntimeSocket(this.#path).ask(COUNTER_COMMANDS.join('; '), signal),
    );
    this.#workers.delete(current.worker);
    for (const [pid, counts] of this.#workers) {
      if (this.#followed.has(pid)) continue;
      this.#ended = sumOf(counts, this.#ended);
      this.#workers.delete(pid);
    }
    const former = [...this.#workers.values()].reduce(sumOf, this.#ended);
    this.#workers.set(current.worker, current);
    const sum = sumOf(current, former);
    // A service that has been removed is no longer reported.
    const services = new Map([...sum.services].filter(([name]) => current.services.has(name)));
    this.#remember({ services });
    return { ...sum, services, worker: this.#id };
  }

  #remember(counts: Counts): void {
    const at = this.#clock();
    if (at - (this.#earlier[0]?.at ?? -Infinity) < RECENT_MS.interval) return;
    const recent = this.#earlier.filter((one) => at - one.at < RECENT_MS.span);
    this.#earlier = [{ at, services: countsOf(counts) }, ...recent];
  }

  async #connect(): Promise<{ pid: string; connection: WorkerConnection }> {
    const connection = await WorkerConnection.open(this.#path);
    const pid = infoField(await connection.ask('show info'), 'Pid') ?? '';
    this.#followed.set(pid, connection);
    return { pid, connection };
  }

  async #follow(pid: string, connection: WorkerConnection, reloaded: Promise<unknown>): Promise<void> {
    using _ = connection;
    let giveUpAt = Infinity;
    const settle = (): void => {
      giveUpAt = this.#clock() + STOPS_WITHIN_MS;
    };
    void reloaded.then(settle, settle);
    let pause: number = FOLLOW_MS.first;
    try {
      for (;;) {
        const { isStopping, hasClients } = await this.#readFormer(pid, connection);
        if (isStopping ? !hasClients : this.#clock() > giveUpAt) return;
        pause = isStopping ? Math.min(2 * pause, FOLLOW_MS.most) : FOLLOW_MS.first;
        await sleep(pause, undefined, { ref: false });
      }
    } catch (error) {
      unlessUnreachable(error);
    } finally {
      if (this.#followed.get(pid) === connection) this.#followed.delete(pid);
    }
  }

  /** The state is read before the counters, so those of a worker without clients are final. */
  async #readFormer(
    pid: string,
    connection: WorkerConnection,
  ): Promise<{ isStopping: boolean; hasClients: boolean }> {
    const replies: string[] = [];
    for (const command of COUNTER_COMMANDS) replies.push(await connection.ask(command));
    const [info = ''] = replies;
    const isStopping = infoField(info, 'Stopping') === '1';
    // Until then it is the current worker, which `read` keeps up to date.
    if (isStopping && this.#followed.get(pid) === connection)
      this.#workers.set(pid, parseCounters(replies.join('\n\n')));
    return { isStopping, hasClients: infoField(info, 'CurrConns') !== '0' };
  }
}

function unlessUnreachable(error: unknown): undefined {
  if (!(error instanceof RouterUnreachable)) throw error;
}

function countsOf({ services }: Counts): TrafficTotals['services'] {
  return Object.fromEntries([...services].map(([name, counts]) => [name, addCounts(counts, NO_RESPONSES)]));
}

/** What cannot be added up is taken from `first`. */
function sumOf(first: Counts, second: Counts): Counts {
  const services = new Map<string, ServiceCounters>(second.services);
  for (const [name, own] of first.services)
    services.set(name, { ...own, ...addCounts(own, second.services.get(name) ?? NO_RESPONSES) });
  const histograms = { ...second.histograms };
  for (const [key, own] of Object.entries(first.histograms ?? {}))
    histograms[key] = own.map((count, at) => count + (second.histograms?.[key]?.[at] ?? 0));
  return { services, histograms };
}
