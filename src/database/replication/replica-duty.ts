/** What a replica does: it follows whoever it has to, and becomes the primary when it is named and the primary has ended. */
import { isDeepStrictEqual } from 'node:util';
import { tolerateMemoryTable } from '../tables/memory-tables.ts';
import { sequenceOf } from './gtid.ts';
import { upstreamOf, type Lease } from './lease.ts';
import { placeOf, type MemberParts, type Running, type Upstream } from './member-parts.ts';
import {
  ask,
  follow,
  hasAnswered,
  replicaStatus,
  turnTo,
  written,
  type Asking,
  type ReplicaStatus,
} from './member-server.ts';

/** The other server has no certificate, or another one. */
const NOT_TRUSTED = 2026;
/** Errors of a connection that mend by themselves: nobody listens, too many connections, an account that is locked, a break. */
const PASSING = new Set([0, 1040, 1045, 1158, 1159, 1160, 1161, 2003, 2013, 4151, NOT_TRUSTED]);
/** Its own next try would come after a second; ms. */
const AGAIN = 100;
/** How long one question for the end of the relay log may take, in s; it is asked again. */
const APPLY_STEP = 1;
/** How often it tries to apply a write that it can't, and the pause after each try; ms. */
const TRIES = 3;
const TRY_AGAIN = 500;
/** After so long without trouble it is another one; ms. */
const CALM = 10_000;
/** Looks at what the server says of itself at each of so many rounds only. */
const LOOK_EVERY = 4;
const STOPPED = 'its SQL thread has stopped';

export class ReplicaDuty {
  readonly #parts: MemberParts;
  readonly #expiry: number;
  #follows: string | undefined;
  /** How it was last told to. */
  #upstream: Upstream | undefined;
  /** Nobody may have the writes between what is here and what others still keep. */
  #mayLack = true;
  /** Until that is known. */
  #asking: Asking | undefined;
  #connectedAt = 0;
  #rounds = 0;
  /** What it had received when it last looked: more of it shows that the primary is at work. */
  #received = '';
  /** It takes nothing more from a primary whose time is nearly over. */
  #hasStopped = false;
  /** Of one trouble with applying. */
  #tries = 0;
  #triedAt = 0;
  /** The copy of the data can't go on from where it is. */
  isDiverged = false;
  problem: string | undefined;

  /** @param expiry after which silence the lease of a primary has ended; ms */
  constructor(parts: MemberParts, expiry: number) {
    this.#parts = parts;
    this.#expiry = expiry;
  }

  /** @param hasAll its server has handed over; otherwise it has just been started */
  begin({ hasAll = false } = {}): void {
    this.#mayLack = !hasAll;
    this.#asking = undefined;
    this.#follows = undefined;
    this.#hasStopped = false;
    this.#tries = 0;
    this.isDiverged = false;
    this.problem = undefined;
  }

  /** @returns whether it has become the primary */
  async tend(lease: Lease, running: Running): Promise<boolean> {
    const isNamed = this.#isNamed(lease, running);
    if (isNamed) await this.#listenFor(lease, running);
    else this.#hasStopped = false;
    if (isNamed && (await this.#mayTakeOver(lease))) return this.#takeOver(lease, running);
    if (lease.state === 'active' && !this.#hasStopped) await this.#follow(lease, running);
    return false;
  }

  /**
   * A standby that was started again has everything that it acknowledged once its relay log is applied, which the server would
   * delete: then it may be promoted as before.
   */
  async vouchAgain(running: Running): Promise<void> {
    const { self, keeper, server, log } = this.#parts;
    const { lease } = keeper;
    if (lease?.standby?.id !== self.id) return;
    try {
      await server.replay(running.session);
    } catch (error) {
      log(`can't be promoted: what it had received is not whole (${String(error)})`);
      return;
    }
    const standby = { id: self.id, life: running.life };
    if (await keeper.change({ standby }, lease)) log('is the standby again');
  }

  #isNamed({ standby }: Lease, { life }: Running): boolean {
    return standby?.id === this.#parts.self.id && standby.life === life;
  }

  /** Writes that come show that the primary is at work. Before its time is over it is listened to no more, which may take a while. */
  async #listenFor(lease: Lease, { session }: Running): Promise<void> {
    const { clock, keeper } = this.#parts;
    const halt = Math.max(this.#expiry - 1_100, this.#expiry / 2);
    const since = clock();
    const status = await replicaStatus(session);
    if (status !== undefined && status.received !== this.#received) {
      this.#received = status.received;
      keeper.heardOfPrimary(since);
    }
    if (keeper.silentFor < halt) this.#hasStopped = false;
    else if (lease.state === 'active' && !this.#hasStopped) {
      this.#hasStopped = true;
      this.#follows = undefined;
      await session.run('STOP SLAVE IO_THREAD');
      this.#received = (await replicaStatus(session))?.received ?? '';
    }
  }

  async #mayTakeOver({ state, primary }: Lease): Promise<boolean> {
    const { keeper, others, hasEnded } = this.#parts;
    if (state === 'released' || keeper.silentFor > this.#expiry) return true;
    const before = others.find(({ id }) => id === primary);
    return before !== undefined && (await hasEnded(before));
  }

  /** In this order: whenever it is broken off, whoever has everything is still named. */
  async #takeOver(lease: Lease, running: Running): Promise<boolean> {
    const { session } = running;
    const { keeper, self, log } = this.#parts;
    await session.run('STOP SLAVE IO_THREAD');
    // What came while it only asked was acknowledged by nobody.
    const received = this.#asking === undefined ? ((await replicaStatus(session))?.received ?? '') : '';
    if (!(await this.#apply(received, session))) {
      // Both of its threads stand still: to start one would delete what it has received. The former primary has that.
      if (await this.#resign(STOPPED, lease, running)) this.#follows = undefined;
      return false;
    }
    const { epoch, primary } = lease;
    const next = {
      primary: self.id,
      epoch: epoch + 1,
      state: 'promoting',
      standby: null,
      alone: false,
      wanted: null,
    } as const;
    if ((await this.#mayTakeOver(keeper.lease ?? lease)) && (await keeper.change(next, lease))) {
      log(`takes over from ${primary ?? 'nobody'} at ${received}`);
      return true;
    }
    await session.run('START SLAVE IO_THREAD');
    return false;
  }

  /** @returns false when it never will */
  async #apply(received: string, session: Running['session']): Promise<boolean> {
    if (received === '') return true;
    for (;;) {
      if (await hasApplied(received, session)) return true;
      if ((await replicaStatus(session))?.applies !== true) return false;
      this.#parts.log(`applies what it has received, to ${received}`);
    }
  }

  async #follow(lease: Lease, running: Running): Promise<void> {
    const { self, others, clock, log } = this.#parts;
    const upstream = others.find(({ id }) => id === upstreamOf(lease, self.id));
    if (upstream === undefined) return;
    const { session } = running;
    if (this.#follows !== placeOf(upstream)) {
      if (!(await this.#connect(await this.#parts.upstream(upstream), running))) return;
      this.#follows = placeOf(upstream);
      this.#connectedAt = clock();
      log(`follows ${upstream.id}`);
    }
    if (this.#asking !== undefined && (await hasAnswered(session, this.#asking))) {
      await follow(session);
      this.#asking = undefined;
      this.#mayLack = false;
    }
    this.#rounds += 1;
    if (this.#rounds % LOOK_EVERY !== 0) return;
    const status = await replicaStatus(session);
    if (status !== undefined) await this.#mend(status, lease, running);
    if (!isDeepStrictEqual(await this.#parts.upstream(upstream), this.#upstream)) this.#follows = undefined;
  }

  /**
   * To follow in another way than before deletes what was received and not applied yet. It may have been acknowledged, so it is
   * applied first. @returns false when that takes longer
   */
  async #connect(upstream: Upstream, { session }: Running): Promise<boolean> {
    const status = await replicaStatus(session);
    if (status?.applies === true && status.follows === placeOf(upstream)) {
      if (isDeepStrictEqual(upstream, this.#upstream)) {
        await session.run('START SLAVE IO_THREAD');
        return true;
      }
      await session.run('STOP SLAVE IO_THREAD');
      const received = (await replicaStatus(session))?.received ?? '';
      if (received !== '' && !(await hasApplied(received, session))) {
        await session.run('START SLAVE IO_THREAD');
        return false;
      }
    }
    await turnTo(session, upstream);
    if (this.#mayLack) this.#asking = await ask(session);
    else await follow(session);
    this.#upstream = upstream;
    return true;
  }

  async #mend(status: ReplicaStatus, lease: Lease, running: Running): Promise<void> {
    const { clock } = this.#parts;
    const { receives, applies, receiveError, applyError } = status;
    this.problem = problemOf(status);
    const isAtWork = applies || this.#asking !== undefined;
    if (applyError.code !== 0) await this.#applyAgain(applyError.text, lease, running);
    else if (receives && !isAtWork && (await this.#resign(STOPPED, lease, running)))
      await running.session.run('START SLAVE SQL_THREAD');
    const isBroken = !receives && isAtWork && receiveError.code !== 0;
    if (isBroken && clock() - this.#connectedAt >= AGAIN)
      await this.#receiveAgain(receiveError, lease, running);
  }

  /** A standby that applies nothing would acknowledge writes and not have them. @returns whether it is none any more */
  async #resign(why: string, lease: Lease, running: Running): Promise<boolean> {
    if (!this.#isNamed(lease, running)) return true;
    if (!(await this.#parts.keeper.change({ standby: null }, lease))) return false;
    this.#parts.log(`can't be the standby: ${why}`);
    return true;
  }

  /** What a replica can't apply shows that its data is not that of the primary, unless another try does it. */
  async #applyAgain(why: string, lease: Lease, running: Running): Promise<void> {
    const { clock } = this.#parts;
    if (!(await this.#resign(why, lease, running))) return;
    await tolerateMemoryTable(running.session, why);
    const since = clock() - this.#triedAt;
    if (since < TRY_AGAIN) return;
    if (since > CALM) this.#tries = 0;
    this.#triedAt = clock();
    this.#tries += 1;
    if (this.#tries > TRIES) this.isDiverged = true;
    else await running.session.run('START SLAVE SQL_THREAD');
  }

  async #receiveAgain(
    { code, text }: ReplicaStatus['receiveError'],
    lease: Lease,
    running: Running,
  ): Promise<void> {
    if (PASSING.has(code) || (await this.#isAhead(lease, running))) {
      await running.session.run('STOP SLAVE IO_THREAD', 'START SLAVE IO_THREAD');
      this.#connectedAt = this.#parts.clock();
    } else {
      this.problem = text;
      this.isDiverged = true;
    }
  }

  /** A standby that is slow may still lack what this one got from the primary before: then it is waited for. */
  async #isAhead(lease: Lease, { session }: Running): Promise<boolean> {
    const { self, others, ask } = this.#parts;
    const upstream = others.find(({ id }) => id === upstreamOf(lease, self.id));
    if (upstream === undefined || upstream.id === lease.primary) return false;
    const state = await ask(upstream);
    return state === undefined || sequenceOf(state.gtid) < (await written(session));
  }
}

async function hasApplied(received: string, session: Running['session']): Promise<boolean> {
  return (await session.text(`MASTER_GTID_WAIT('${received}', ${APPLY_STEP})`)) === '0';
}

/** What does not mend by itself. */
function problemOf({ applyError, receives, receiveError }: ReplicaStatus): string | undefined {
  if (applyError.code !== 0) return applyError.text;
  if (receives || receiveError.code !== NOT_TRUSTED) return undefined;
  return 'it reads no writes: the server that has them has another certificate. Give all servers the same one, and start them anew';
}
