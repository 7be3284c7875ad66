/** The ledger's HTTP routes, except the one for following a log. */
import { LogChanged } from '../divergence.ts';
import type { Receipt } from '../entry.ts';
import { CheckpointNotStored, type LogGuard } from '../guard.ts';
import type { LogReader } from '../log-reader.ts';
import type { Rejection } from '../new-entry.ts';
import {
  QueueFull,
  type AppendQueue,
  type AppendOutcome,
  type Submission,
} from '../sequencer/append-queue.ts';
import type { SequencerState } from '../sequencer/sequencer.ts';
import { retryLater, noSuchLog, HttpError, type LedgerResponse } from './response.ts';
import type { GrowthNotifier } from './growth-notifier.ts';
import type { LedgerMetrics } from './ledger-metrics.ts';
import { Prover, type LogView } from './prover.ts';
import { logNamed, submissionOf, submissionsOf } from './submissions.ts';

export interface RouteDependencies {
  readonly queue: AppendQueue;
  readonly reader: LogReader;
  readonly growth: GrowthNotifier;
  readonly guard: LogGuard;
  readonly metrics: LedgerMetrics;
  readonly state: () => SequencerState;
}

export interface RouteRequest {
  readonly method: string;
  /** The path segments below LEDGER_URL. */
  readonly path: readonly string[];
  readonly query: URLSearchParams;
  readonly mayErase: boolean;
  /** Reads and parses the JSON body. */
  readonly body: () => Promise<unknown>;
}

/** The longest time that a client waits for a response, in ms. */
const RESPONSE_TIMEOUT_MS = 10_000;
/** The polling interval for a receipt, in ms. Polling is needed because another process may be the sequencer. */
const RECEIPT_POLL_MS = 250;
const MOST_READ = 1_000;

export class LedgerRoutes {
  readonly #parts: RouteDependencies;
  readonly #prover: Prover;

  constructor(parts: RouteDependencies) {
    this.#parts = parts;
    this.#prover = new Prover(parts.reader, parts.guard);
  }

  /** @throws HttpError */
  async answer(asked: RouteRequest): Promise<LedgerResponse> {
    try {
      return await (asked.method === 'POST' && asked.path.join('/') === 'check'
        ? this.#check()
        : this.#route(asked));
    } catch (error) {
      if (error instanceof CheckpointNotStored) throw retryLater(503, error.message);
      if (!(error instanceof LogChanged)) throw error;
      void this.#parts.guard.requestCheck();
      throw new HttpError(409, error.message);
    }
  }

  async #route(asked: RouteRequest): Promise<LedgerResponse> {
    const { method, path } = asked;
    const [root, name, part, about, ...rest] = path;
    if (root !== 'logs' || rest.length > 0) throw nothingHere();
    if (part === undefined && method !== 'GET') throw nothingHere();
    if (name === undefined) return this.#logs();
    const log = logNamed(name);
    if (part === undefined) return this.#about(log);
    const route = about === undefined ? `${method} ${part}` : `${method} ${part}/*`;
    return this.#part(route, { log, about, asked });
  }

  async #part(
    route: string,
    { log, about = '', asked }: { log: string; about: string | undefined; asked: RouteRequest },
  ): Promise<LedgerResponse> {
    const { query, body } = asked;
    switch (route) {
      case 'POST entries':
        return this.#append(submissionOf(log, await body()));
      case 'POST batch':
        return this.#appendAll(submissionsOf(log, await body()));
      case 'GET entries':
        return this.#read(log, query);
      case 'GET entries/*':
        return this.#entry(log, wholeNumber(about, 'the number of an entry'));
      case 'DELETE entries/*':
        return this.#erase(log, wholeNumber(about, 'the number of an entry'), asked);
      case 'GET receipts/*':
        return this.#receipt(log, about, numberIn(query, 'wait') ?? 0);
      case 'GET checkpoint':
        return this.#signed(log, query, (view) => this.#prover.checkedCheckpoint(view));
      case 'GET proof':
        return this.#signed(log, query, (view) => this.#prover.inclusion(view, numberIn(query, 'seq')));
      case 'GET consistency':
        return this.#signed(log, query, (view) => this.#prover.consistency(view, numberIn(query, 'from')));
      default:
        throw nothingHere();
    }
  }

  async #logs(): Promise<LedgerResponse> {
    const logs = await this.#parts.reader.heads();
    return { status: 200, body: { logs: logs.map(({ log, size, time }) => ({ log, size, time })) } };
  }

  async #check(): Promise<LedgerResponse> {
    const diverged = await inTime(
      this.#parts.guard.requestCheck(),
      'the logs are still being compared; try again',
    );
    return { status: 200, body: { diverged } };
  }

  async #about(log: string): Promise<LedgerResponse> {
    const { reader, guard, state } = this.#parts;
    const head = await reader.head(log);
    if (head === undefined) throw noSuchLog(log);
    const isHalted = state().state === 'halted';
    if (!isHalted) await this.#view(log, 1);
    const publicKey = await (isHalted ? guard.keptPublicKey(log) : guard.publicKey(log));
    return { status: 200, body: { log, size: head.size, time: head.time, publicKey } };
  }

  async #append(submission: Submission): Promise<LedgerResponse> {
    const [outcome] = await this.#outcomes([submission]);
    const { status, ...result } = this.#resultOf(outcome);
    if (status === 503) throw retryLater(status, String(result['error']));
    return { status, body: result };
  }

  async #appendAll(entries: readonly (Submission | Rejection)[]): Promise<LedgerResponse> {
    const outcomes = (await this.#outcomes(entries.filter((entry) => 'log' in entry))).values();
    const results = entries.map((entry) => ('log' in entry ? this.#resultOf(outcomes.next().value) : entry));
    return { status: 200, body: { results } };
  }

  async #outcomes(submissions: readonly Submission[]): Promise<AppendOutcome[]> {
    const state = this.#parts.state();
    if (state.state === 'halted') throw retryLater(503, state.problem);
    if (state.state === 'standby')
      throw retryLater(503, `another ledger process is the sequencer: ${state.leader}`);
    const started = performance.now();
    try {
      return await inTime(
        Promise.all(this.#parts.queue.add(submissions)),
        'the database is slow or unavailable, so the entry may or may not be appended; retry with the same key',
      ).finally(() => this.#parts.metrics.noteAppend(performance.now() - started));
    } catch (error) {
      throw error instanceof QueueFull ? retryLater(429, error.message) : error;
    }
  }

  /** Each entry of a batch has its own status. */
  #resultOf(outcome: AppendOutcome | undefined): {
    readonly status: number;
    readonly [key: string]: unknown;
  } {
    switch (outcome?.kind) {
      case 'numbered':
        return { status: 200, ...outcome.receipt };
      case 'conflict':
        return { status: 409, error: 'this key has another payload already' };
      case 'too-many-logs':
        return {
          status: 422,
          error: `this would start a new log, and the ledger has reached its limit of ${this.#parts.guard.mostLogs} logs; append to an existing log`,
        };
      case 'elsewhere':
        return {
          status: 503,
          error: 'another ledger process is now the sequencer; retry with the same key',
        };
      case 'busy':
      case undefined:
        return { status: 503, error: 'an open transaction has the same key; try again' };
    }
  }

  async #read(log: string, query: URLSearchParams): Promise<LedgerResponse> {
    const from = numberIn(query, 'from') ?? 1;
    const most = Math.min(numberIn(query, 'limit') ?? MOST_READ, MOST_READ);
    return { status: 200, body: { entries: await this.#parts.reader.page(log, from, most) } };
  }

  async #entry(log: string, seq: number): Promise<LedgerResponse> {
    const [entry] = await this.#parts.reader.entries(log, seq, 1);
    if (entry?.seq !== seq) throw new HttpError(404, `the log ${log} has no entry ${seq} yet`);
    return { status: 200, body: entry };
  }

  async #erase(log: string, seq: number, { mayErase }: RouteRequest): Promise<LedgerResponse> {
    if (!mayErase)
      throw new HttpError(
        403,
        'this LEDGER_URL may not erase: give the service `ledgerAccess: erase`, or run `holdfast ledger erase` outside it',
      );
    if (!(await this.#parts.reader.erase(log, seq)))
      throw new HttpError(404, `the log ${log} has no entry ${seq} yet`);
    return this.#entry(log, seq);
  }

  /** @param wait how long to wait for the entry to be numbered, in seconds */
  async #receipt(log: string, key: string, wait: number): Promise<LedgerResponse> {
    const { queue, reader, growth } = this.#parts;
    const end = Date.now() + Math.min(wait * 1_000, RESPONSE_TIMEOUT_MS);
    queue.wake();
    let receipt: Receipt | undefined;
    const look = async (): Promise<'later' | 'over'> => {
      receipt = await reader.receipt(log, key);
      return receipt === undefined && Date.now() < end ? 'later' : 'over';
    };
    await growth.watch(log, look, () => Math.min(RECEIPT_POLL_MS, Math.max(0, end - Date.now())));
    if (receipt !== undefined) return { status: 200, body: receipt };
    throw new HttpError(404, `the log ${log} has no entry with this key yet`);
  }

  async #signed(
    log: string,
    query: URLSearchParams,
    make: (view: LogView) => Promise<unknown>,
  ): Promise<LedgerResponse> {
    return { status: 200, body: await make(await this.#view(log, numberIn(query, 'size'))) };
  }

  /** Only the leader has compared the logs with their checkpoints, so only it signs. */
  #view(log: string, size: number | undefined): Promise<LogView> {
    const state = this.#parts.state();
    if (state.state === 'leading') return this.#prover.view(log, size);
    if (state.state === 'halted') throw new HttpError(409, state.problem);
    throw retryLater(
      503,
      state.state === 'away' ? state.problem : 'the ledger is starting or failing over; try again',
    );
  }
}

/** @throws HttpError with `lateMessage` if the work takes too long */
async function inTime<T>(work: Promise<T>, lateMessage: string): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(retryLater(503, lateMessage)), RESPONSE_TIMEOUT_MS);
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

function nothingHere(): HttpError {
  return new HttpError(404, 'no such route; docs/guides/ledger.md describes the API');
}

function numberIn(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  return text === null ? undefined : wholeNumber(text, name);
}

/** @throws HttpError */
export function wholeNumber(text: string, what: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new HttpError(400, `${what}: expected a whole number`);
}
