/**
 * What a member knows of the lease, and whether its server may serve as the primary. The lease expires by itself: it has to be
 * renewed, through the store or by the standby's acknowledgement of a write, before any other member may consider it expired.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SeveralServers } from '../../app/several-servers.ts';
import { sleep } from '../../base/sleep.ts';
import { showsLife, topologyOf, type Lease, type LeaseChange } from './lease.ts';
import type { LeaseStore } from './lease-store.ts';
import { DEFAULT_TIMEOUT, factorFor, SchedulingDelay, timeoutsFor, type Timeouts } from './timeouts.ts';

/** A primary stops serving after this share of the timeout without a renewal. The standby takes over only after all of it. */
const FENCE = 0.7;

/** How long the store may take to respond; ms. */
const ANSWER_TIMEOUT = 500;
/** Pause after a request that failed; ms. */
const AGAIN = 50;
/** Pause between two tries to change the lease; ms. */
const INSIST = 5;
/** How long the primary has to restore a lease that was lost, before the others declare it lost; ms. */
const RESTORE_TIMEOUT = 5_000;
/** The period of the timer that measures the scheduling delay; ms. */
const TICK = 100;

/** Each primary has an epoch of its own. Without a standby here any may be named meanwhile. */
export type LeaseBasis = Pick<Lease, 'epoch'> & Partial<Pick<Lease, 'standby'>>;

function isBasis({ epoch, standby }: LeaseBasis, lease: Lease): boolean {
  return epoch === lease.epoch && (standby === undefined || isDeepStrictEqual(standby, lease.standby));
}

export interface KeeperParts {
  readonly self: string;
  readonly store: LeaseStore;
  /** Monotonic; ms. */
  readonly clock: () => number;
  /** `database.failoverTimeout`; ms. */
  readonly baseTimeout: number;
  /** Of the member that has this keeper. */
  readonly topology: SeveralServers;
}

export class LeaseKeeper {
  readonly #parts: KeeperParts;
  readonly #delay = new SchedulingDelay();
  #lease: Lease | undefined;
  #aliveAt = 0;
  #held: number | undefined;
  #validUntil = 0;
  /** A write without a response. It may still take effect, as long as the store has this version. */
  #unanswered: { readonly version: number; readonly change: LeaseChange } | undefined;
  /** Since when the store has had an older lease than this member knows. */
  #lostSince: number | undefined;
  readonly #waiting = new Set<() => void>();

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.#aliveAt = parts.clock();
  }

  /** As last heard; undefined before the first answer of the store, and while it is that of another topology. */
  get lease(): Lease | undefined {
    const { topology = this.#parts.topology } = this;
    return topology === this.#parts.topology ? this.#lease : undefined;
  }

  /** Resolves when there is another version of the lease, or after so many ms. */
  async nextChange(within: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, within);
    this.#waiting.add(resolve);
    await promise;
    clearTimeout(timer);
    this.#waiting.delete(resolve);
  }

  /** How the servers copy each other now, as far as anybody has said it. */
  get topology(): SeveralServers | undefined {
    return (this.#lease && topologyOf(this.#lease)) ?? undefined;
  }

  /** Whether a member is named that acknowledges what is written, or may be by a write without a response. */
  get hasStandby(): boolean {
    return (this.lease?.standby ?? this.#unanswered?.change.standby ?? null) !== null;
  }

  /** Whether this member may have become the primary, by a write without a response. */
  get mayHaveClaimed(): boolean {
    return this.#unanswered?.change.primary === this.#parts.self;
  }

  /** The epoch in which this member holds the lease. */
  get held(): number | undefined {
    return this.#held;
  }

  /** For how long it may serve without another renewal; ms, less than 0 afterwards. */
  get validFor(): number {
    return this.#validUntil - this.#parts.clock();
  }

  /** For how long a renewal is valid; ms. */
  get term(): number {
    return FENCE * (this.#lease?.timeouts?.current ?? this.#parts.baseTimeout);
  }

  /** For how long nothing was heard of the primary; ms. */
  get silentFor(): number {
    return this.#parts.clock() - this.#aliveAt;
  }

  /** After which silence this member considers the primary dead. To wait longer than the lease says is always safe; ms. */
  get timeout(): number {
    return Math.max(this.#lease?.timeouts?.current ?? 0, this.timeoutsAfter(0).current);
  }

  /** The timeouts that fit this host now, after so many failovers in a row. */
  timeoutsAfter(failovers: number): Timeouts {
    return timeoutsFor(this.#parts.baseTimeout, failovers, this.#delay.recent);
  }

  /** The change by which a failover from an unresponsive primary is counted. */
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

  /** Follows the store until the signal is aborted. */
  async follow(signal: AbortSignal): Promise<void> {
    const { store } = this.#parts;
    const measuring = this.#measureDelay(signal);
    while (!signal.aborted) {
      try {
        const known = this.#lease;
        const found = await store.read(this.#limit(signal));
        // A change by this member during the read makes the result look older than it is.
        if (known === this.#lease) await this.#compare(found, signal);
        await store.news(signal);
      } catch {
        // The store is out of reach, so what was last heard stays and grows old.
        await sleep(AGAIN);
      }
    }
    await measuring;
  }

  async #measureDelay(signal: AbortSignal): Promise<void> {
    const { clock } = this.#parts;
    while (!signal.aborted) {
      const due = clock() + TICK;
      await sleep(TICK, signal);
      this.#delay.note(clock() - due, clock());
    }
  }

  /** A lease that was lost or rolled back is restored by its holder, which alone knows the latest one for certain. */
  async #compare(found: Lease, signal: AbortSignal): Promise<void> {
    const { store, self, clock } = this.#parts;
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
    this.#see((await store.change(found, next, this.#limit(signal))).lease);
  }

  /**
   * What was decided by an older lease is not done any more once there is another primary or standby. So a decision may take its time.
   * @param basis the lease by which it was decided, or that part of it which matters
   * @returns whether it was done; not when somebody else has changed the lease just now, or the store is out of reach
   */
  async change(change: LeaseChange, basis: LeaseBasis): Promise<boolean> {
    const before = this.lease;
    if (before === undefined || !isBasis(basis, before)) return false;
    // What is renewed counts from before it was asked for.
    const asked = this.#parts.clock();
    // Until the response is there the store may have it already.
    const pending = { version: before.version, change: { ...this.#unanswered?.change, ...change } };
    if (change.standby !== undefined) this.#unanswered = pending;
    try {
      const never = new AbortController().signal;
      const { isDone, lease } = await this.#parts.store.change(
        before,
        { topology: this.#parts.topology, ...change },
        this.#limit(never),
      );
      this.#see(lease);
      if (isDone) this.#take(lease, asked);
      return isDone;
    } catch {
      return false;
    }
  }

  /** Tries until it is done. @returns false when it can't be any more: another epoch has begun, or the server has ended */
  async insist(change: LeaseChange, { epoch }: Pick<Lease, 'epoch'>): Promise<boolean> {
    const held = this.#held;
    while (this.#held === held && this.#lease?.epoch === epoch) {
      if (await this.change(change, { epoch })) return true;
      await sleep(INSIST);
    }
    return false;
  }

  /** The standby has acknowledged a write that was begun at `since`, in the epoch that was held then. */
  acknowledged(epoch: number, since: number): void {
    if (this.#held === epoch && this.hasStandby)
      this.#validUntil = Math.max(this.#validUntil, since + this.term);
  }

  /** Another sign that the primary is at work. */
  heardOfPrimary(at: number): void {
    this.#aliveAt = Math.max(this.#aliveAt, at);
  }

  /** The server has ended, or is about to. */
  letGo(): void {
    this.#held = undefined;
  }

  #take(lease: Lease, asked: number): void {
    const isMine = lease.primary === this.#parts.self && lease.state !== 'released';
    this.#held = isMine ? lease.epoch : undefined;
    // Only a write that the standby counts as a sign of life is a renewal.
    if (this.#aliveAt >= asked) this.#validUntil = asked + this.term;
  }

  #see(lease: Lease): void {
    const before = this.#lease;
    if (before !== undefined && (lease.version === before.version || isOlder(lease, before))) return;
    if (before === undefined || showsLife(before, lease)) this.#aliveAt = this.#parts.clock();
    if (lease.version > (this.#unanswered?.version ?? Infinity)) this.#unanswered = undefined;
    this.#lease = lease;
    for (const wake of this.#waiting) wake();
  }

  #limit(signal: AbortSignal): AbortSignal {
    return AbortSignal.any([signal, AbortSignal.timeout(this.stretch(ANSWER_TIMEOUT))]);
  }
}

function isOlder(lease: Lease, known: Lease): boolean {
  return lease.version < known.version || lease.epoch < known.epoch;
}
