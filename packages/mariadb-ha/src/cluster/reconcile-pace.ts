/**
 * Paces a member's reconcile loop. A member that has nothing to do rests between reconciliations, and whatever may need
 * a reaction ends the rest at once: a change of the lease, the exit of a server, or a late heartbeat. These events only
 * decide when the member reconciles. What it then decides never depends on them, so a lost one costs time and nothing else.
 */
import { isDeepStrictEqual } from 'node:util';
import { sleep, untilTick } from '@holdfast/base';
import type { LeaseKeeper } from './lease-keeper.ts';
import type { DatabaseLease } from './lease.ts';
import type { MemberAddress } from './member.ts';

/** After an event the member does not rest for this many ms, because its consequences take a moment to show. */
const ALERT = 1_000;
/** The period over which writes are counted, in ms. */
const WINDOW = 1_000;
/** With more transactions per second than this, the application is writing. The heartbeat and the ledger make up to six. */
const QUIET_RATE = 9;
/** Writes that advance show that nothing hangs, so the pause is then this many times as long. */
const ADVANCING_FACTOR = 5;

export interface PaceDependencies {
  readonly keeper: Pick<LeaseKeeper, 'relax' | 'onChange'>;
  /** Resolves when a member's server or agent exits, and at once if that cannot be watched. It never rejects. */
  readonly watchExit: (member: MemberAddress, signal: AbortSignal) => Promise<void>;
  /** A monotonic clock, in ms. */
  readonly clock: () => number;
}

/** How a member may rest. */
export interface Rest {
  /** The rest ends at the next multiple of this, together with the agent's other periodic work. */
  readonly ms: number;
  /** The member whose exit ends the rest. */
  readonly watching?: MemberAddress | undefined;
}

export class ReconcilePace {
  readonly #deps: PaceDependencies;
  readonly #interval: number;
  #alertUntil = 0;
  #writingUntil = 0;
  #count = 0;
  #isAdvancing = false;
  #writes: { readonly count: number; readonly at: number } | undefined;
  #watch: AbortController | undefined;
  #wake: (() => void) | undefined;
  /** The last pause was a rest, and nothing has happened since. */
  isResting = false;

  /** @param interval the pause of a member that is not resting, in ms */
  constructor(deps: PaceDependencies, interval: number) {
    this.#deps = deps;
    this.#interval = interval;
  }

  /** Follows the lease until the signal is aborted. */
  start(signal: AbortSignal): void {
    const unsubscribe = this.#deps.keeper.onChange((before, after) => {
      if (before === undefined || !isDeepStrictEqual(roles(before), roles(after))) this.#reset();
    });
    const stop = (): void => {
      unsubscribe();
      this.#reset();
    };
    signal.addEventListener('abort', stop, { once: true });
  }

  /** Ends the current rest, and allows no other for a while. */
  alert(): void {
    this.#alertUntil = this.#deps.clock() + ALERT;
    this.isResting = false;
    this.#wake?.();
  }

  /**
   * A member does not rest while the application writes, and returns to its full pace as soon as the writes stall.
   * @param count a counter of transactions
   */
  noteWrites(count: number): void {
    this.#isAdvancing = count !== this.#count;
    this.#count = count;
    const before = this.#writes;
    const at = this.#deps.clock();
    if (before !== undefined && at - before.at < WINDOW) return;
    const rate = before === undefined ? 0 : (1_000 * (count - before.count)) / (at - before.at);
    this.#writes = { count, at };
    // The next count arrives before this time is over.
    if (rate > QUIET_RATE) this.#writingUntil = at + WINDOW + ALERT;
  }

  /**
   * Waits for the next reconciliation.
   * @param rest is undefined while the member has something to do
   */
  async pause(rest: Rest | undefined, signal: AbortSignal): Promise<void> {
    const { keeper, clock } = this.#deps;
    const interval = keeper.relax(this.#interval);
    const isCalm = rest !== undefined && clock() >= this.#alertUntil && !signal.aborted;
    this.isResting = isCalm && clock() >= this.#writingUntil;
    if (!isCalm || !(this.isResting || this.#isAdvancing)) return sleep(interval, signal);
    const ms = this.isResting ? untilTick(rest.ms, clock()) : ADVANCING_FACTOR * this.#interval;
    return this.#wait({ ...rest, ms: Math.max(interval, ms) });
  }

  async #wait(rest: Rest): Promise<void> {
    if (rest.watching !== undefined) this.#watch ??= this.#startWatch(rest.watching);
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, rest.ms);
    this.#wake = resolve;
    await promise;
    clearTimeout(timer);
  }

  #startWatch(member: MemberAddress): AbortController {
    const watch = new AbortController();
    void this.#deps.watchExit(member, watch.signal).then(() => watch === this.#watch && this.#reset());
    return watch;
  }

  /** The next rest may have another member to watch. */
  #reset(): void {
    this.#watch?.abort();
    this.#watch = undefined;
    this.alert();
  }
}

/** Leaves out what a healthy primary updates all the time. */
function roles(lease: DatabaseLease): DatabaseLease {
  return { ...lease, version: 0, position: null, lag: 0, flushed: {}, activity: 'busy', comparison: null };
}
