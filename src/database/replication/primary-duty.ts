/** What a primary does: it names the one replica that acknowledges its writes, and hands over when it is asked to. */
import { sleep } from '../../base/sleep.ts';
import { sequenceOf } from './gtid.ts';
import { nudge } from './heartbeat.ts';
import type { Lease } from './lease.ts';
import {
  placeOf,
  type MemberAddress,
  type MemberParts,
  type MemberState,
  type Running,
} from './member-parts.ts';
import {
  acknowledgements,
  allowOnly,
  connectedLives,
  connectionsOf,
  end,
  othersThan,
  readers,
  replicaAccounts,
  written,
  type Acknowledgements,
} from './member-server.ts';
import { SwitchoverGate } from './refuse-writes.ts';

/** In ms, at the default failover timeout. They grow with it. */
const PRIMARY_TIMING = {
  /** A standby that acknowledges nothing for so long, though writes wait, is replaced. */
  stall: 1_500,
  /** A connection that is lost comes back at once, if at all. */
  gone: 60,
  /** Until a write that nobody acknowledges is followed by another one, and then again. */
  nudge: 60,
  nudgeAgain: 150,
  /** How long the new standby may take to get what is written just now. */
  catchUp: 500,
  /** How long writes wait for any replica before they are made alone, where that is wanted. */
  alone: 2_000,
  /** Of the one that is asked for: how long it may stay silent, and how long it may apply what it lacks. */
  patience: 2_000,
  catchUpFirst: 5_000,
} as const;
const POLL = 5;
/** Who lacks more transactions than this catches up first. */
const MOST_BEHIND = 1_000;
/** So many are applied in a moment. */
const FEW = 20;

interface Candidate {
  readonly member: MemberAddress;
  readonly state: MemberState;
}

export class PrimaryDuty {
  readonly #parts: MemberParts;
  readonly #gate: SwitchoverGate;
  #given = -1;
  #givenAt = 0;
  /** When writes last got on, when one was last nudged, and since when the standby is not as it should be. */
  #movedAt = 0;
  #nudgedAt = 0;
  #lackingSince: number | undefined;
  /** Since when another member is to become the primary. */
  #askedSince: number | undefined;
  /** It takes no writes any more, and is about to hand over. */
  isClosed = false;
  /** Since when nobody else is the standby, so that it can be. */
  #expectedSince: number | undefined;

  constructor(parts: MemberParts) {
    this.#parts = parts;
    this.#gate = new SwitchoverGate(parts.keeper, parts.clock);
  }

  /** It has just begun to take writes. */
  begin(): void {
    this.#movedAt = this.#parts.clock();
    this.#nudgedAt = 0;
    this.#lackingSince = undefined;
    this.#askedSince = undefined;
    this.#gate.reset();
    this.isClosed = false;
    this.#expectedSince = undefined;
  }

  async tend(lease: Lease, running: Running): Promise<void> {
    const now = this.#parts.clock();
    if (lease.wanted === null) {
      this.#askedSince = undefined;
      this.#gate.reset();
    }
    const waiting = await acknowledgements(running.session);
    this.#free(waiting, now);
    if (lease.standby === null) {
      await this.#name(lease, running);
      await this.#writeAlone(lease, waiting, running);
    } else if (await this.#lacks(lease.standby, running, now))
      await this.#dismiss(lease, running, 'it does not acknowledge writes');
    // Not even heartbeats get through, though nothing waits: they may be refused.
    else if (now - this.#givenAt > this.#limit('stall')) await this.#endWhenFull();
  }

  /** @returns whether its server was ended */
  async #endWhenFull(): Promise<boolean> {
    const { server, log } = this.#parts;
    if (await server.hasRoom()) return false;
    log('ends its server: its disk is full');
    server.kill();
    return true;
  }

  /**
   * Hands over to the member that is asked for: it becomes the standby first; then no new writes are taken, and the lease is let
   * go with everything that was written acknowledged. @returns whether this is not the primary any more
   */
  async handOver(lease: Lease, running: Running): Promise<boolean> {
    const { wanted, standby } = lease;
    const { keeper, log, others, withdrawn } = this.#parts;
    const { session } = running;
    const member = others.find(({ id }) => id === wanted);
    if (member === undefined || !(await this.#gate.isClear(session, lease))) return false;
    if (!(await this.#canFollow(member, lease, running))) return false;
    if (standby !== null && standby.id !== wanted) {
      await this.#dismiss(lease, running, `${member.id} is to follow`);
      this.#expectedSince = this.#parts.clock();
    }
    if (standby?.id !== wanted || !(await this.#gate.close(session, lease))) return false;
    this.isClosed = true;
    await withdrawn();
    if (!(await keeper.insist({ state: 'released' }, lease))) return true;
    // Last: who is cut off by this knows of every write whether it was made.
    await end(session, await othersThan(session, this.#ownAccounts()));
    await session.run('SET GLOBAL rpl_semi_sync_master_enabled = 0');
    await allowOnly(session, this.#accounts(), this.#accounts());
    log(`hands over to ${member.id}`);
    return true;
  }

  /**
   * Whoever lacks much catches up first, since writes wait for it after that; but not for ever. Who does not answer is not asked
   * for any more.
   */
  async #canFollow(member: MemberAddress, lease: Lease, { session }: Running): Promise<boolean> {
    const { ask, keeper, log, clock } = this.#parts;
    this.#askedSince ??= clock();
    const waitedFor = clock() - this.#askedSince;
    const [patience, catchUpFirst] = [this.#limit('patience'), this.#limit('catchUpFirst')];
    const state = await ask(member);
    if (state !== undefined) {
      const lacks = (await written(session)) - sequenceOf(state.gtid);
      return lacks <= FEW || waitedFor > catchUpFirst;
    }
    if (waitedFor > patience && (await keeper.change({ wanted: null }, lease)))
      log(`can't hand over to ${member.id}: it does not answer`);
    return false;
  }

  /** A replica that was connected before acknowledgements began gives none for what came until then: another write frees both. */
  #free({ given, waiting, replicas }: Acknowledgements, now: number): void {
    if (given !== this.#given || waiting === 0) this.#movedAt = now;
    if (given !== this.#given) this.#givenAt = now;
    this.#given = given;
    const [after, nudgeAgain] = [this.#limit('nudge'), this.#limit('nudgeAgain')];
    if (now - this.#movedAt <= after || replicas === 0 || now - this.#nudgedAt <= nudgeAgain) return;
    this.#nudgedAt = now;
    void nudge(this.#parts);
  }

  /** Whether the standby has to be replaced: it is gone, or acknowledges nothing, and somebody else could. */
  async #lacks({ life }: NonNullable<Lease['standby']>, { session }: Running, now: number): Promise<boolean> {
    const { others, ask } = this.#parts;
    const stalledFor = now - this.#movedAt;
    if ((await connectedLives(session)).has(life) && stalledFor < this.#limit('stall')) {
      this.#lackingSince = undefined;
      return false;
    }
    this.#lackingSince ??= now;
    if (now - this.#lackingSince < this.#limit('gone')) return false;
    // A standby that has restarted counts as another member, because it has to prove its data again.
    const states = await Promise.all(others.map(ask));
    const hasAnother = states.some((state) => state?.life !== undefined && state.life !== life);
    return hasAnother || stalledFor >= 4 * this.#limit('stall');
  }

  /** First nobody is named any more, then others may acknowledge: whoever is named has everything. */
  async #dismiss(lease: Lease, { session }: Running, why: string): Promise<void> {
    const { keeper, log, clock, replica } = this.#parts;
    const { id = '' } = lease.standby ?? {};
    // A server that can't write itself is ended with the standby named, which takes over: here, or when it hangs below.
    if (await this.#endWhenFull()) return;
    await allowOnly(session, this.#accounts(), [replica(id).user]);
    if (!(await keeper.change({ standby: null }, lease))) return;
    await allowOnly(session, this.#accounts(), this.#accounts());
    this.#movedAt = clock();
    log(`${id} is not the standby any more: ${why}`);
  }

  async #name(lease: Lease, running: Running): Promise<void> {
    const { session } = running;
    const best = await this.#bestReplica(session);
    if (best === undefined) return;
    if (sequenceOf(best.state.received) < (await written(session)) - MOST_BEHIND) return;
    if (lease.alone) {
      await session.run('SET GLOBAL rpl_semi_sync_master_enabled = 1');
      // A renewal may have been quicker: then the next round tries again, before anybody is named.
      if (!(await this.#parts.keeper.change({ alone: false }, lease))) return;
    }
    await this.#allowAlone(best.member, session);
    if (await this.#hasEverything(best, await written(session))) await this.#appoint(best, lease.epoch);
    else await allowOnly(session, this.#accounts(), this.#accounts());
  }

  /** Nobody is named who could take over, so nothing that is written now can be lost by that. */
  async #writeAlone(lease: Lease, { waiting }: Acknowledgements, { session }: Running): Promise<void> {
    const { keeper, writesAlone, clock, log } = this.#parts;
    const isStuck = waiting > 0 && clock() - this.#movedAt > this.#limit('alone');
    if (!writesAlone || !isStuck || keeper.hasStandby || lease.alone) return;
    if (!(await keeper.change({ alone: true }, lease))) return;
    await session.run('SET GLOBAL rpl_semi_sync_master_enabled = 0');
    log('no replica acknowledges: writes are made here alone');
  }

  /** From then on no other replica acknowledges anything. */
  async #allowAlone({ id }: MemberAddress, session: Running['session']): Promise<void> {
    const chosen = this.#parts.replica(id).user;
    await allowOnly(session, this.#accounts(), [chosen]);
    const others = this.#accounts().filter((user) => user !== chosen);
    for (;;) {
      const connections = await connectionsOf(session, others);
      if (connections.length === 0) return;
      await end(session, connections);
      await sleep(this.#parts.keeper.relax(POLL));
    }
  }

  async #hasEverything({ member, state }: Candidate, everything: number): Promise<boolean> {
    const { clock, ask } = this.#parts;
    const since = clock();
    while (clock() - since < this.#limit('catchUp')) {
      const now = await ask(member);
      if (now === undefined || now.life !== state.life) return false;
      if (sequenceOf(now.received) >= everything) return true;
      await sleep(this.#parts.keeper.relax(POLL));
    }
    return false;
  }

  async #appoint({ member, state }: Candidate, epoch: number): Promise<void> {
    const { keeper, log } = this.#parts;
    const standby = { id: member.id, life: state.life ?? '' };
    if (await keeper.insist({ standby, lag: 0 }, { epoch })) log(`${member.id} is the standby`);
    this.begin();
  }

  /**
   * Of those that read from here and apply what they get, the one that is asked for, or one on another machine, which does not
   * fail together with this one, that has the most.
   */
  async #bestReplica(session: Running['session']): Promise<Candidate | undefined> {
    const { others, ask, replica, self, node } = this.#parts;
    const connected = await readers(session);
    const asked = others
      .filter(({ id }) => connected.has(replica(id).user))
      .map(async (member) => ({ member, state: await ask(member) }));
    const candidates = (await Promise.all(asked)).flatMap(({ member, state }): Candidate[] =>
      isFit(state) && state.follows === placeOf(self) ? [{ member, state }] : [],
    );
    const wanted = this.#parts.keeper.lease?.wanted;
    const isBeside = ({ state }: Candidate): number =>
      Number(state.node !== undefined && state.node === node);
    const most = candidates.toSorted(
      (one, other) =>
        isBeside(one) - isBeside(other) || sequenceOf(other.state.received) - sequenceOf(one.state.received),
    );
    return (
      most.find(({ member }) => member.id === wanted) ?? ((await this.#isExpected()) ? undefined : most[0])
    );
  }

  /** Whoever is asked for has to connect first, while the others are there already. */
  async #isExpected(): Promise<boolean> {
    const { keeper, log, clock } = this.#parts;
    const { lease } = keeper;
    const { wanted = null } = lease ?? {};
    if (this.#expectedSince === undefined || lease === undefined || wanted === null) return false;
    if (clock() - this.#expectedSince < this.#limit('patience')) return true;
    if (await keeper.change({ wanted: null }, lease)) log(`can't hand over to ${wanted}: it does not follow`);
    return false;
  }

  #limit(name: keyof typeof PRIMARY_TIMING): number {
    return this.#parts.keeper.stretch(PRIMARY_TIMING[name]);
  }

  #accounts(): string[] {
    return replicaAccounts(this.#parts);
  }

  #ownAccounts(): string[] {
    const { admin, heartbeat } = this.#parts;
    return [admin.user, heartbeat.user, ...this.#accounts()];
  }
}

/** Whether a replica could be the standby. */
function isFit(state: MemberState | undefined): state is MemberState {
  return state?.receives === true && state.applies === true && state.data?.damage === undefined;
}
