/**
 * Leader election with a Lease. A leader's term ends, by its own monotonic clock, before another can begin, so a
 * partition or a pause never leaves two processes that both believe they lead, unless the leader's node is silent
 * (see `decide`). This is not fencing: a request in flight can still arrive late, so every write keeps its precondition.
 */
import { GrowingTimeout, OperationError } from '@holdfast/base';
import type { KubeClient } from '../kube-client.ts';
import { pause } from '../pause.ts';
import { LeaderCandidate } from './candidate.ts';
import { LEASE_TIMES, type KnownNodes, type LeaseTimes } from './lease.ts';

export interface LeaderOptions {
  readonly namespace: string;
  readonly name: string;
  /** It must be unique for every process, including a restarted one. */
  readonly identity: string;
  readonly times?: LeaseTimes;
  readonly nodes?: KnownNodes | undefined;
  /** Returns a number from 0 to 1, for jitter between candidates. */
  readonly random: () => number;
  /** Receives the error of a failed attempt, which is then retried. */
  readonly onError: (error: unknown) => void;
}

/**
 * The leader's work. `signal` is aborted when it must stop. `stillLeading` is accurate immediately, even after the
 * process was paused, so check it before each action.
 */
export type WhileLeading = (signal: AbortSignal, stillLeading: () => boolean) => Promise<void>;

/**
 * The period in which a process is the leader, by its own monotonic clock. Each renewal extends it, and a lost term
 * stays lost. All times are in ms of `performance.now()`.
 */
export class LeaderTerm {
  readonly #stop = new AbortController();
  readonly #length: number;
  #timer: NodeJS.Timeout | undefined;
  #until = 0;
  #lost = false;

  /** @param since when the request that acquired the Lease was started */
  constructor(since: number, length: number) {
    this.#length = length;
    this.#lastUntil(since + length);
  }

  /** Aborted when the work of this term must stop. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** When the term ends unless it is renewed. */
  get until(): number {
    return this.#until;
  }

  /** This is accurate even in a process that was paused and whose timers have not fired yet. */
  isLost(): boolean {
    if (!this.#lost && performance.now() >= this.#until) this.lose();
    return this.#lost;
  }

  isGoingOn(): boolean {
    return !this.isLost() && !this.signal.aborted;
  }

  /** @param since when the successful renewal was started */
  renew(since: number): void {
    if (!this.isLost()) this.#lastUntil(since + this.#length);
  }

  lose(): void {
    this.#lost = true;
    this.close();
    this.stop(new OperationError('The lease is lost: another process is or will soon be the leader'));
  }

  /** Tells the work to stop, although the Lease may still be held. */
  stop(reason: unknown): void {
    this.#stop.abort(reason);
  }

  /** Cancels the timer. */
  close(): void {
    clearTimeout(this.#timer);
  }

  #lastUntil(until: number): void {
    this.#until = until;
    this.close();
    this.#timer = setTimeout(() => this.lose(), until - performance.now());
  }
}

/**
 * Waits to become the leader and then runs `whileLeading`. After losing a term it campaigns again. When `whileLeading`
 * returns by itself or after `signal` is aborted, it releases the Lease and returns.
 * @throws whatever `whileLeading` throws, unless it had been told to stop
 */
export async function lead(
  client: KubeClient,
  options: LeaderOptions,
  whileLeading: WhileLeading,
  signal: AbortSignal,
): Promise<void> {
  const times = options.times ?? LEASE_TIMES;
  const { namespace, name, identity, nodes } = options;
  const candidate = new LeaderCandidate(client, { namespace, name, identity, times, nodes });
  const limit = new GrowingTimeout(2 * times.retry, times.renewDeadline);
  const election = { candidate, times, limit, ...options };
  for (;;) {
    const term = await campaign(election, signal);
    if (term === undefined) return;
    const wasLost = await serve(election, term, whileLeading, signal);
    if (!wasLost) return;
  }
}

interface Election extends LeaderOptions {
  readonly candidate: LeaderCandidate;
  readonly times: LeaseTimes;
  /** A write that etcd's leader has taken with it hangs for longer than a term, while a new one may succeed. */
  readonly limit: GrowingTimeout;
}

/** @returns undefined if the signal was aborted before it became the leader */
async function campaign(election: Election, signal: AbortSignal): Promise<LeaderTerm | undefined> {
  const { candidate, times, limit, random, onError } = election;
  while (!signal.aborted) {
    const since = performance.now();
    try {
      if (await limit.run((ms) => candidate.attempt(ms, signal)))
        return new LeaderTerm(since, times.renewDeadline);
    } catch (error) {
      if (!signal.aborted) onError(error);
    }
    const interval = candidate.isHolderSilent ? times.retry / 5 : times.retry;
    await pause(interval * (1 + random() / 5), signal).catch(() => undefined);
  }
  return undefined;
}

/**
 * Serves one term.
 * @returns whether the term was lost although the work should continue
 */
async function serve(
  election: Election,
  term: LeaderTerm,
  whileLeading: WhileLeading,
  signal: AbortSignal,
): Promise<boolean> {
  const onAbort = (): void => term.stop(signal.reason);
  signal.addEventListener('abort', onAbort, { once: true });
  if (signal.aborted) onAbort();
  const done = new AbortController();
  const renewing = keepRenewing(election, term, done.signal);
  try {
    await whileLeading(term.signal, () => term.isGoingOn());
    return term.isLost() && !signal.aborted;
  } catch (error) {
    if (term.isGoingOn()) throw error; // Work that was told to stop may end with an error.
    return !signal.aborted;
  } finally {
    done.abort();
    signal.removeEventListener('abort', onAbort);
    await renewing;
    await releaseLease(election, term);
  }
}

/**
 * Renewal continues while the work of a stopped term winds down, because the next leader must not start before that.
 */
async function keepRenewing(election: Election, term: LeaderTerm, done: AbortSignal): Promise<void> {
  const { candidate, times, limit, identity, onError } = election;
  while (!done.aborted && !term.isLost()) {
    await pause(times.retry, done).catch(() => undefined);
    if (done.aborted || term.isLost()) return;
    const since = performance.now();
    try {
      if (await limit.run((ms) => candidate.attempt(Math.max(1, Math.min(ms, term.until - since)))))
        term.renew(since);
      else if (candidate.holder !== undefined && candidate.holder !== identity) term.lose();
    } catch (error) {
      onError(error);
    }
  }
}

async function releaseLease({ candidate, times, onError }: Election, term: LeaderTerm): Promise<void> {
  const wasOurs = !term.isLost();
  term.close();
  if (!wasOurs) return;
  try {
    await candidate.releaseLease(times.renewDeadline);
  } catch (error) {
    onError(error); // The other candidates then wait for the Lease to expire.
  }
}
