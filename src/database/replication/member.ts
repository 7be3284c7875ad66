/**
 * One member of a replicated database, beside its server. Members decide among themselves, by the lease; nobody else has to be
 * there. What always holds: an acknowledged write is at the primary and at the one member that may be promoted, and a
 * server whose right to take writes may have ended does not run.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { OperationError } from '../../app/failure.ts';
import { restartDelay } from '../../scaling/backoff.ts';
import { beat } from './heartbeat.ts';
import type { Lease } from './lease.ts';
import { LEASE_TIMING } from './lease-keeper.ts';
import type { MemberParts, MemberState, Running } from './member-parts.ts';
import { allowOnly, open, replicaStatus } from './member-server.ts';
import { PrimaryDuty } from './primary-duty.ts';
import { ReplicaDuty } from './replica-duty.ts';

/** In ms. */
const TIMING = {
  fence: 20,
  renewal: 300,
  round: 20,
  /** A primary whose server answers nothing for so long is of no use to anybody. */
  hang: 3_000,
  /** A former primary that nobody takes over from goes on itself; later where it still runs, since then the next one applies. */
  resume: 4_000,
  resumeRunning: 15_000,
  answer: 30_000,
} as const;

const LOST =
  'it is not known any more which server has the latest data. Name it: holdfast database switchover --to ID';

export class Member {
  readonly #parts: MemberParts;
  readonly #primary: PrimaryDuty;
  readonly #replica: ReplicaDuty;
  #running: Running | undefined;
  #killed: Running | undefined;
  #role: MemberState['role'] = 'down';
  /** It takes writes. */
  #isOpen = false;
  #downSince = 0;
  #lastRound = 0;
  #failures = 0;
  #startsAt = 0;
  #problem: string | undefined;

  constructor(parts: MemberParts) {
    this.#parts = parts;
    this.#primary = new PrimaryDuty(parts);
    this.#replica = new ReplicaDuty(parts, LEASE_TIMING.expiry);
  }

  /** Whether connections for writes belong here. */
  get takesWrites(): boolean {
    const { keeper, server } = this.#parts;
    if (this.#primary.isClosed) return false;
    return this.#isOpen && server.isRunning && keeper.held !== undefined && keeper.validFor > 0;
  }

  async state(): Promise<MemberState> {
    const { life, session } = this.#running ?? {};
    const problem = this.#problem ?? this.#replica.problem;
    const gtid = await session?.text('@@GLOBAL.gtid_binlog_pos').catch(() => undefined);
    const about = { role: this.#role, life, problem, gtid, node: this.#parts.node };
    if (this.#role !== 'replica' || session === undefined) return about;
    const status = await replicaStatus(session).catch(() => undefined);
    if (status === undefined) return about;
    const { follows, receives, applies, received, behind } = status;
    return { ...about, follows, receives, applies, received, behind };
  }

  /** Works until the signal is aborted; the server runs on then. */
  async run(signal: AbortSignal): Promise<void> {
    const { keeper, clock } = this.#parts;
    this.#downSince = clock();
    const fence = setInterval(() => this.#fence(), TIMING.fence);
    const others = [
      keeper.follow(signal),
      this.#renew(signal),
      beat(this.#parts, () => this.#isOpen, signal),
    ];
    try {
      while (!signal.aborted) {
        this.#lastRound = clock();
        await this.#round().catch((error: unknown) => this.#failed(error));
        await delay(TIMING.round, undefined, { signal }).catch(() => undefined);
      }
      await Promise.all(others);
    } finally {
      clearInterval(fence);
    }
  }

  async #round(): Promise<void> {
    const { keeper, server, self } = this.#parts;
    const { lease } = keeper;
    if (lease === undefined) return;
    if (this.#running !== undefined && !server.isRunning) this.#ended();
    if (this.#running === undefined) await this.#begin(lease);
    else if (this.#role === 'primary') await this.#asPrimary(lease, this.#running);
    else if (lease.primary === self.id && keeper.silentFor > TIMING.resumeRunning)
      this.#kill('nobody has taken over from it');
    else if (await this.#replica.tend(lease, this.#running)) await this.#open(this.#running);
    else if (this.#replica.isDiverged) await this.#copyAnew(lease);
    this.#problem = undefined;
  }

  async #asPrimary(lease: Lease, running: Running): Promise<void> {
    const { keeper, self } = this.#parts;
    if (!this.#isOpen) return;
    if (keeper.held === undefined) return this.#kill('it has no right to take writes any more');
    // It is what was asked for: later the same wish would move it back there.
    if (lease.wanted === self.id) await keeper.change({ wanted: null }, lease);
    const isAsked = lease.wanted !== null && lease.wanted !== self.id;
    if (isAsked && (await this.#primary.handOver(lease, running))) {
      this.#isOpen = false;
      this.#role = 'replica';
      this.#replica.begin({ hasAll: true });
    } else await this.#primary.tend(lease, running);
  }

  /** There is no server of this member. */
  async #begin(lease: Lease): Promise<void> {
    const { self, keeper, clock } = this.#parts;
    if (clock() < this.#startsAt) return;
    if (lease.primary === null) return this.#beginFirst(lease);
    if (lease.primary !== self.id) return this.#startReplica(lease);
    // Whoever has everything may take over at once.
    if (lease.state !== 'released' && lease.standby !== null) {
      await keeper.change({ state: 'released' }, lease);
      return;
    }
    const isLeft = keeper.silentFor > TIMING.resume && clock() - this.#downSince > TIMING.resume;
    if (lease.standby === null || isLeft) await this.#goOn(lease);
  }

  /** There was never a primary, or what said who it was is lost. */
  async #beginFirst(lease: Lease): Promise<void> {
    const { self, isFirst, server } = this.#parts;
    const wasMember = await server.hasHistory();
    if (lease.wanted === self.id || (isFirst && !wasMember)) await this.#goOn(lease);
    else if (wasMember) throw new OperationError(LOST);
  }

  /**
   * Nobody has taken over: what this member has is everything. Until its server has started the standby may still do it, in case
   * that never happens.
   */
  async #goOn(lease: Lease): Promise<void> {
    const { primary, history: before } = lease;
    const { keeper, self, server } = this.#parts;
    // The first one goes on as a single server would, until another one has a copy of all its data.
    const alone = primary === null || lease.alone;
    const history = primary === null ? randomUUID() : before;
    const epoch = lease.epoch + 1;
    const next = { primary: self.id, epoch, state: 'promoting', alone, history } as const;
    if (!(await keeper.change(next, lease))) return;
    await server.noteHistory(history);
    const running = await this.#start('primary');
    if (await keeper.insist({ standby: null }, { epoch })) await this.#open(running);
    else server.kill();
  }

  async #startReplica(lease: Lease): Promise<void> {
    const { server, others, withdrawn } = this.#parts;
    const primary = others.find(({ id }) => id === lease.primary);
    if (!(await server.hasDataOf(lease.history))) {
      if (lease.state !== 'active' || primary === undefined) return;
      await server.copyFrom(primary);
      await server.noteHistory(lease.history);
    }
    await withdrawn();
    const running = await this.#start('replica');
    this.#role = 'replica';
    this.#replica.begin();
    await this.#replica.vouchAgain(running);
  }

  async #copyAnew(lease: Lease): Promise<void> {
    const { server, others, log } = this.#parts;
    const primary = others.find(({ id }) => id === lease.primary);
    if (lease.state !== 'active' || primary === undefined) return;
    log(`its data is not that of the others any more (${this.#replica.problem ?? ''}): it is copied anew`);
    server.kill();
    await server.ended;
    this.#ended();
    await server.copyFrom(primary);
  }

  async #start(as: 'primary' | 'replica'): Promise<Running> {
    const { server, admin, self, others, replica, log, clock } = this.#parts;
    const life = randomUUID().slice(0, 8);
    // One that can't start is tried again later each time.
    this.#failures += 1;
    this.#startsAt = clock() + restartDelay(this.#failures);
    await server.start(as, life);
    [this.#failures, this.#startsAt] = [0, 0];
    const session = await server.connect(admin, TIMING.answer);
    const accounts = [self, ...others].map(({ id }) => replica(id).user);
    await allowOnly(session, accounts, accounts);
    log(`its server has started as a ${as}`);
    this.#running = { session, life };
    return this.#running;
  }

  async #open(running: Running): Promise<void> {
    const { keeper, log, clock } = this.#parts;
    // A start may have taken long.
    this.#lastRound = clock();
    this.#role = 'primary';
    await open(running.session, { alone: keeper.lease?.alone === true });
    this.#lastRound = clock();
    this.#primary.begin();
    this.#isOpen = true;
    if (await keeper.insist({ state: 'active' }, { epoch: keeper.held ?? 0 })) log('takes writes');
  }

  #ended(): void {
    const { keeper, clock } = this.#parts;
    keeper.letGo();
    this.#running?.session.close();
    this.#running = undefined;
    this.#isOpen = false;
    this.#role = 'down';
    this.#downSince = clock();
  }

  /** A primary renews its right by the store as long as no standby does it by acknowledging. */
  async #renew(signal: AbortSignal): Promise<void> {
    const { keeper } = this.#parts;
    while (!signal.aborted) {
      const pause = keeper.held === undefined ? TIMING.round : TIMING.renewal;
      await delay(pause, undefined, { signal }).catch(() => undefined);
      const { held, lease } = keeper;
      if (held !== undefined && lease !== undefined) await this.#keepRight(held, lease);
    }
  }

  async #keepRight(held: number, lease: Lease): Promise<void> {
    const { keeper, self, clock } = this.#parts;
    if (lease.epoch !== held || lease.primary !== self.id) this.#kill('another member is the primary');
    else if (this.#isOpen && clock() - this.#lastRound > TIMING.hang)
      this.#kill('it does not answer any more');
    else if (!this.#isOpen || keeper.validFor < LEASE_TIMING.fence / 2)
      await keeper.change({ renewals: lease.renewals + 1 }, lease);
  }

  /** Where nobody is named who could take over, a server that is late with its renewal does no harm. */
  #fence(): void {
    const { held, hasStandby, validFor } = this.#parts.keeper;
    if (this.#isOpen && held !== undefined && hasStandby && validFor <= 0)
      this.#kill('its right to take writes was not renewed');
  }

  #kill(why: string): void {
    const { keeper, server, log } = this.#parts;
    keeper.letGo();
    // The end of a process takes a moment.
    if (this.#running !== undefined && this.#killed === this.#running) return;
    this.#killed = this.#running;
    server.kill();
    log(`ends its server: ${why}`);
  }

  #failed(error: unknown): void {
    const problem = error instanceof Error ? error.message : String(error);
    if (problem !== this.#problem) this.#parts.log(problem);
    this.#problem = problem;
    void this.#reconnect();
  }

  /** A connection that has ended does not come back by itself. */
  async #reconnect(): Promise<void> {
    const { server, admin } = this.#parts;
    const running = this.#running;
    if (running === undefined || !server.isRunning) return;
    running.session.close();
    const session = await server.connect(admin, TIMING.answer).catch(() => undefined);
    if (session === undefined) return;
    if (this.#running === running) this.#running = { ...running, session };
    else session.close();
  }
}
