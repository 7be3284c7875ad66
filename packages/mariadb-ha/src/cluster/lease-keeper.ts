/**
 * A member's view of the lease, which says whether its server may serve as the primary. The lease expires by itself.
 * The primary must renew it, through the store or by the standby's acknowledgement of a write, before any other member
 * may consider it expired.
 */
import { isDeepStrictEqual } from 'node:util';
import { defined, GrowingTimeout, sleep, untilTick } from '@holdfast/base';
import type { LeaseStore } from './lease-store.ts';
import { isOfGeneration, showsLife, type DatabaseLease, type Generation, type LeaseChange } from './lease.ts';
import {
  DEFAULT_TIMEOUT,
  factorFor,
  SchedulingDelay,
  timeoutsFor,
  STABLE_PRIMARY,
  WriteLatency,
  type FailoverTimeouts,
} from './timeouts.ts';

/**
 * A primary fences itself after this fraction of the timeout without a renewal. The standby waits for the full timeout.
 */
const FENCE = 0.7;

/** How long the store may take to respond, in ms. The limit of a write grows up to the second value while writes are slow. */
const STORE_TIMEOUT = 500;
const LONGEST_WRITE = 8_000;
/** While the store is reported as slow, the primary writes at least this often to find out whether it still is. In ms. */
const MEASURE_AGAIN = 30_000;
/** The delay after a failed request, in ms. */
const RETRY_DELAY = 50;
/** The delay between attempts to change the lease, in ms. */
const CHANGE_RETRY_DELAY = 5;
/** The longest wait for a change of the lease by a member that does not hold it, in ms. */
const HELD_POLL = 10_000;
/** How long the primary has to restore a lost lease before the others release it, in ms. */
const RESTORE_TIMEOUT = 5_000;
/** The period of the timer that measures the scheduling delay, in ms. It is longer on a host that has no delays. */
const TICK = 100;
const IDLE_TICK = 500;
/** A timer that is this many ms late shows that the host is busy. The short period then lasts for `BUSY_FOR` ms. */
const LATE = 10;
const BUSY_FOR = 10_000;

/**
 * The lease fields that a decision was based on. Each primary has its own epoch. If `standby` is omitted, it may change
 * freely.
 */
export type LeaseBasis = Pick<DatabaseLease, 'epoch'> & Partial<Pick<DatabaseLease, 'standby'>>;

function isBasis({ epoch, standby }: LeaseBasis, lease: DatabaseLease): boolean {
  return epoch === lease.epoch && (standby === undefined || isDeepStrictEqual(standby, lease.standby));
}

export interface LeaseKeeperDependencies {
  readonly self: string;
  readonly store: LeaseStore;
  /** A monotonic clock, in ms. */
  readonly clock: () => number;
  /** `database.failoverTimeout`, in ms. */
  readonly baseTimeout: number;
  readonly generation: Generation;
  /** Called with each new lease, before anything can act on it. */
  readonly onLease?: (lease: DatabaseLease) => void;
}

type LeaseListener = (before: DatabaseLease | undefined, after: DatabaseLease) => void;

export class LeaseKeeper {
  readonly #deps: LeaseKeeperDependencies;
  readonly #delay = new SchedulingDelay();
  readonly #writeLimit: GrowingTimeout;
  readonly #latency = new WriteLatency();
  /** This member's latest write, until it has ended. */
  #writing: Promise<boolean> | undefined;
  #lease: DatabaseLease | undefined;
  #aliveAt = 0;
  #held: number | undefined;
  #validUntil = 0;
  /** A write without a response. It may still take effect, as long as the store has this version. */
  #unconfirmed: { readonly version: number; readonly change: LeaseChange } | undefined;
  /** When the store first returned an older lease than this member knows. */
  #lostSince: number | undefined;
  readonly #listeners = new Set<LeaseListener>();

  constructor(deps: LeaseKeeperDependencies) {
    this.#deps = deps;
    this.#aliveAt = deps.clock();
    this.#writeLimit = new GrowingTimeout(STORE_TIMEOUT, LONGEST_WRITE, deps.clock);
  }

  /** The last known lease. It is undefined before the store's first response, and while it is of another generation. */
  get lease(): DatabaseLease | undefined {
    return this.#lease && isOfGeneration(this.#lease, this.#deps.generation) ? this.#lease : undefined;
  }

  /** The last known lease, whatever it names. */
  get stored(): DatabaseLease | undefined {
    return this.#lease;
  }

  /** @returns a function that removes the listener */
  onChange(listener: LeaseListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Resolves when the lease changes, after `within` ms, or when the signal is aborted. */
  async nextChange(within: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted === true) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = (): void => resolve();
    const timer = setTimeout(wake, Math.max(0, within));
    const unsubscribe = this.onChange(wake);
    signal?.addEventListener('abort', wake);
    await promise;
    clearTimeout(timer);
    unsubscribe();
    signal?.removeEventListener('abort', wake);
  }

  /** Resolves when this member holds the lease, or the signal is aborted. */
  async untilHeld(signal: AbortSignal): Promise<void> {
    while (this.#held === undefined && !signal.aborted) {
      // The member may learn of its own claim from the store before its write has returned.
      await this.nextChange(this.#lease?.primary === this.#deps.self ? TICK : HELD_POLL, signal);
    }
  }

  /** Whether the lease names a standby, or may name one because of a write that got no response. */
  get hasStandby(): boolean {
    return (this.lease?.standby ?? this.#unconfirmed?.change.standby ?? null) !== null;
  }

  /** Whether this member may have become the primary through a write that got no response. */
  get mayHaveClaimed(): boolean {
    return this.#unconfirmed?.change.primary === this.#deps.self;
  }

  /** The epoch in which this member holds the lease. */
  get held(): number | undefined {
    return this.#held;
  }

  /** How many ms the primary may still serve without a renewal. It is negative once the lease has expired. */
  get validFor(): number {
    return this.#validUntil - this.#deps.clock();
  }

  /** How long a renewal is valid, in ms. */
  get term(): number {
    return FENCE * (this.#lease?.timeouts?.current ?? this.#deps.baseTimeout);
  }

  /** The time since the primary's last sign of life, in ms. */
  get unresponsiveFor(): number {
    return this.#deps.clock() - this.#aliveAt;
  }

  /**
   * After how many ms without a sign of life this member considers the primary dead. Waiting longer than the lease says
   * is always safe.
   */
  get timeout(): number {
    return Math.max(this.#lease?.timeouts?.current ?? 0, this.timeoutsAfter(0).current);
  }

  /** Returns the timeouts for this host's current load and this many consecutive failovers. */
  timeoutsAfter(failovers: number): FailoverTimeouts {
    const write = this.#latency.slowWrite(this.#lease?.timeouts?.write);
    return { ...timeoutsFor(this.#deps.baseTimeout, failovers, this.#delay.recent), ...defined({ write }) };
  }

  /** Whether the store is reported as slow, and this member has not tried it for a while. */
  get isLatencyStale(): boolean {
    return (
      this.#lease?.timeouts?.write !== undefined &&
      this.#deps.clock() - this.#latency.measuredAt > MEASURE_AGAIN
    );
  }

  get isWriting(): boolean {
    return this.#writing !== undefined;
  }

  /** A periodic write leaves a slow store to the other writes. Otherwise it would delay or overtake each of them. */
  get hasRoomForWrite(): boolean {
    return !this.isWriting && this.#deps.clock() - this.#latency.measuredAt >= this.#latency.last;
  }

  /** Returns the lease change that counts a failover from an unresponsive primary. */
  backoff(): LeaseChange {
    return { timeouts: this.timeoutsAfter((this.#lease?.timeouts?.failovers ?? 0) + 1) };
  }

  /** Scales a time limit that is written for the default timeout. */
  stretch(ms: number): number {
    return Math.round(ms * Math.max(1, this.timeout / DEFAULT_TIMEOUT));
  }

  /** Scales a polling interval, so that an agent on an overloaded host leaves its share of the CPU to its server. */
  relax(ms: number): number {
    return ms * Math.min(16, factorFor(this.#delay.recent, DEFAULT_TIMEOUT));
  }

  /** Watches the store until the signal is aborted. */
  async follow(signal: AbortSignal): Promise<void> {
    const { store } = this.#deps;
    const measuring = this.#measureDelay(signal);
    while (!signal.aborted) {
      try {
        const known = this.#lease;
        const found = await store.read(this.#limit(signal));
        // A change by this member during the read makes the result look older than it is.
        if (known === this.#lease) await this.#compare(found);
        await store.untilChanged(signal);
      } catch {
        // The store is unreachable, so the last known lease stays and ages.
        await sleep(RETRY_DELAY);
      }
    }
    await measuring;
  }

  async #measureDelay(signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    let busyUntil = 0;
    while (!signal.aborted) {
      const tick = untilTick(clock() < busyUntil ? TICK : IDLE_TICK, clock());
      const due = clock() + tick;
      await sleep(tick, signal);
      this.#delay.note(clock() - due, clock());
      if (clock() - due > LATE) busyUntil = clock() + BUSY_FOR;
    }
  }

  /** A lease that was lost or rolled back is restored by its holder, which alone knows the latest one for certain. */
  async #compare(found: DatabaseLease): Promise<void> {
    const { self, clock } = this.#deps;
    const known = this.#lease;
    if (known === undefined || !isOlder(found, known)) {
      this.#lostSince = undefined;
      return this.#see(found);
    }
    this.#lostSince ??= clock();
    const isHolder = this.#held === known.epoch && known.primary === self;
    if (!isHolder && clock() - this.#lostSince < this.stretch(RESTORE_TIMEOUT)) return;
    const lost = { primary: null, state: 'released', standby: null, wanted: null } as const;
    const version = Math.max(known.version, found.version) + 1;
    const next = { ...known, ...(isHolder ? {} : lost), version };
    this.#see((await this.#store(found, next)).lease);
  }

  /**
   * Changes the lease, unless the primary or the standby has changed since `basis`. This makes it safe for a decision
   * to take a long time.
   * @param basis the lease that the decision was based on, or the relevant part of it
   * @returns false if another member changed the lease first, or the store is unreachable
   */
  async change(change: LeaseChange, basis: LeaseBasis): Promise<boolean> {
    // The holder's writes would void each other. A claim must not wait, because it rests on the lease that was just seen.
    const held = this.#held;
    if (held !== undefined) while (this.#writing !== undefined) await this.#writing;
    if (held !== this.#held) return false;
    const writing = this.#write(change, basis).finally(() => {
      if (this.#writing === writing) this.#writing = undefined;
    });
    this.#writing = writing;
    return writing;
  }

  async #write(change: LeaseChange, basis: LeaseBasis): Promise<boolean> {
    const before = this.lease;
    if (before === undefined || !isBasis(basis, before)) return false;
    // A renewal counts from before the request was sent.
    const sentAt = this.#deps.clock();
    // The store may apply the change before the response arrives.
    const pending = { version: before.version, change: { ...this.#unconfirmed?.change, ...change } };
    if (change.standby !== undefined) this.#unconfirmed = pending;
    try {
      const next = { topology: this.#deps.generation.topology, ...change };
      const { isDone, lease } = await this.#store(before, next);
      if (isDone) this.#latency.note(this.#deps.clock() - sentAt, this.#deps.clock());
      this.#see(lease);
      if (isDone) this.#take(lease, sentAt);
      return isDone;
    } catch {
      return false;
    }
  }

  /**
   * Retries a change until it succeeds.
   * @returns false if a new epoch has begun or the server has exited
   */
  async insist(change: LeaseChange, { epoch }: Pick<DatabaseLease, 'epoch'>): Promise<boolean> {
    const held = this.#held;
    while (this.#held === held && this.#lease?.epoch === epoch) {
      if (await this.change(change, { epoch })) return true;
      await sleep(CHANGE_RETRY_DELAY);
    }
    return false;
  }

  /** Renews the lease, because the standby acknowledged a write that began at `since` in `epoch`. */
  acknowledged(epoch: number, since: number): void {
    if (this.#held === epoch && this.hasStandby)
      this.#validUntil = Math.max(this.#validUntil, since + this.term);
  }

  /** Records a sign of life from the primary. */
  sawPrimaryAlive(at: number): void {
    this.#aliveAt = Math.max(this.#aliveAt, at);
  }

  /** Gives up the lease locally, because the server has exited or is about to. */
  dropHold(): void {
    this.#held = undefined;
  }

  #take(lease: DatabaseLease, sentAt: number): void {
    const isMine = lease.primary === this.#deps.self && lease.state !== 'released';
    this.#held = isMine ? lease.epoch : undefined;
    // Only a write that the standby counts as a sign of life is a renewal.
    if (this.#aliveAt >= sentAt) this.#validUntil = sentAt + this.term;
  }

  #see(lease: DatabaseLease): void {
    const before = this.#lease;
    if (before !== undefined && (lease.version === before.version || isOlder(lease, before))) return;
    if (before === undefined || showsLife(before, lease)) this.#aliveAt = this.#deps.clock();
    if (lease.version > (this.#unconfirmed?.version ?? Infinity)) this.#unconfirmed = undefined;
    this.#adopt(lease, before);
  }

  #adopt(lease: DatabaseLease, before: DatabaseLease | undefined): void {
    this.#deps.onLease?.(lease);
    this.#lease = lease;
    for (const listener of this.#listeners) listener(before, lease);
  }

  /** A member that has not written yet goes by what the primary has measured. */
  #store(before: DatabaseLease, change: LeaseChange): ReturnType<LeaseStore['change']> {
    const least = Math.max(this.stretch(STORE_TIMEOUT), 2 * (this.#lease?.timeouts?.write ?? 0));
    return this.#writeLimit.run((ms) =>
      this.#deps.store.change(before, change, AbortSignal.timeout(Math.max(ms, least))),
    );
  }

  #limit(signal: AbortSignal): AbortSignal {
    return AbortSignal.any([signal, AbortSignal.timeout(this.stretch(STORE_TIMEOUT))]);
  }
}

function isOlder(lease: DatabaseLease, known: DatabaseLease): boolean {
  return lease.version < known.version || lease.epoch < known.epoch;
}

/**
 * Returns the timeouts that the primary must publish, if they have changed.
 * @param servedFor how long it has been the primary, in ms
 */
export function timeoutsChange(
  keeper: LeaseKeeper,
  { timeouts: before, renewals }: DatabaseLease,
  servedFor: number,
): LeaseChange {
  const timeouts = keeper.timeoutsAfter(servedFor > STABLE_PRIMARY ? 0 : (before?.failovers ?? 0));
  if (!isDeepStrictEqual(timeouts, before)) return { timeouts };
  return keeper.isLatencyStale ? { renewals: renewals + 1 } : {};
}
