/** What a replica does: it replicates from the member that the lease gives it, and notices when it cannot. */
import { isDeepStrictEqual } from 'node:util';
import { tolerateMemoryTable } from '../tables/memory-tables.ts';
import { messageOf } from '../../base/errors.ts';
import type { DataReport } from '../recovery/data-report.ts';
import { ApplyLag } from './apply-lag.ts';
import { FORKED, hasForked } from './branches.ts';
import { sequenceOf } from './gtid.ts';
import { isStandby, upstreamOf, type Lease } from './lease.ts';
import {
  placeOf,
  type MemberAddress,
  type MemberParts,
  type MemberState,
  type Running,
  type Upstream,
} from './member-parts.ts';
import {
  allowOnly,
  appliedPosition,
  ask,
  follow,
  hasAnswered,
  replicaAccounts,
  replicaStatus,
  turnTo,
  written,
  type Asking,
  type ReplicaStatus,
  startApplying,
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
/** Between two requests for the lag of the standby, which the other replicas add to their own; ms. */
const LAG_INTERVAL = 1_000;
export const STOPPED = 'its SQL thread has stopped';

type ReplicaState = Pick<MemberState, 'follows' | 'receives' | 'applies' | 'received' | 'behind'> & {
  readonly data: Pick<DataReport, 'position' | 'hasAll' | 'lacksRelayLog'>;
};

export class ReplicaDuty {
  readonly #parts: MemberParts;
  #follows: string | undefined;
  /** How it was last told to. */
  #upstream: Upstream | undefined;
  /** Nobody may have the writes between what is here and what others still keep. */
  #mayLack = true;
  /** Until that is known. */
  #asking: Asking | undefined;
  #connectedAt = 0;
  #rounds = 0;
  /** Of one trouble with applying. */
  #tries = 0;
  #triedAt = 0;
  /** The error with which its upstream has refused it, until a second try confirms it. */
  #refusal: string | undefined;
  #lag = new ApplyLag();
  #upstreamLag = { seconds: 0, at: -Infinity };
  /** The relay log of the server's last run could not be applied. */
  #lacksRelayLog = false;
  #hasCaughtUp = false;
  /** Its server was the primary and has switched over, so it has every acknowledged write until another member takes writes. */
  hasAll = false;
  isReceiving = false;
  /** Why it cannot go on replicating with the data that it has. */
  divergence: string | undefined;
  problem: string | undefined;

  constructor(parts: MemberParts) {
    this.#parts = parts;
  }

  /** @param hasAll its server has switched over; otherwise nothing is known of it yet */
  begin({ hasAll = false } = {}): void {
    this.hasAll = hasAll;
    this.#mayLack = !hasAll;
    this.#asking = undefined;
    this.#follows = undefined;
    this.#refusal = undefined;
    this.#tries = 0;
    this.#lag = new ApplyLag();
    this.#lacksRelayLog = false;
    this.#hasCaughtUp = false;
    this.isReceiving = false;
    this.divergence = undefined;
    this.problem = undefined;
  }

  /** Applies the relay log of a server that has just started. It may hold acknowledged writes, and replication would delete it. */
  async recover({ session }: Running): Promise<void> {
    const { server, log } = this.#parts;
    this.begin();
    await server.replay(session).catch((error: unknown) => {
      this.#lacksRelayLog = true;
      log(`may lack transactions that it had received: ${messageOf(error)}`);
    });
  }

  /** @param applied the GTID of its last transaction; undefined when the server does not respond */
  async state(session: Running['session'], applied: string | undefined): Promise<ReplicaState> {
    const status = await replicaStatus(session).catch(() => null);
    if (applied === undefined || status === null) return { data: {} };
    const data = { position: applied, hasAll: this.hasAll, lacksRelayLog: this.#lacksRelayLog };
    if (status === undefined) return { data };
    const { follows, receives, applies, received } = status;
    const lag = this.#lag.note(
      { received: sequenceOf(received), applied: sequenceOf(applied) },
      this.#parts.clock(),
    );
    const behind =
      status.behind === undefined ? undefined : Math.max(status.behind, lag) + this.#upstreamLag.seconds;
    const pending = applies ? { position: received } : { lacksRelayLog: true };
    // What came while it only asked was acknowledged by nobody.
    const isPending = this.#asking === undefined && sequenceOf(received) > sequenceOf(applied);
    return { follows, receives, applies, received, behind, data: { ...data, ...(isPending ? pending : {}) } };
  }

  /** To be called while the lease has an active primary. */
  async tend(lease: Lease, running: Running, stored: DataReport): Promise<void> {
    this.hasAll = false;
    const isAtRest = this.#mayLack && this.#follows === undefined;
    if (isAtRest && (await hasForked(running.session, lease.branches))) {
      this.divergence = FORKED;
      return;
    }
    await this.#follow(lease, running);
    const isRestored = this.#lacksRelayLog && this.#hasCaughtUp;
    if (!this.#mayLack && (isRestored || (stored.epoch ?? -1) < lease.epoch))
      await this.#parts.server.noteHistory(lease.history, lease.epoch);
    if (isRestored) this.#lacksRelayLog = false;
  }

  /** Until the next `tend`. */
  async stopReceiving({ session }: Running): Promise<void> {
    this.#follows = undefined;
    this.isReceiving = false;
    await session.run('STOP SLAVE IO_THREAD');
  }

  /** Stops receiving and applies what it has. @returns its position then, or undefined when it never will have applied it */
  async drain(running: Running): Promise<string | undefined> {
    const { session } = running;
    await this.stopReceiving(running);
    // What came while it only asked was acknowledged by nobody.
    const received = this.#asking === undefined ? ((await replicaStatus(session))?.received ?? '') : '';
    return (await this.#apply(received, session)) ? appliedPosition(session) : undefined;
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
      this.#refusal = undefined;
      this.divergence = undefined;
      log(`follows ${upstream.id}`);
    }
    if (this.#asking !== undefined && (await hasAnswered(session, this.#asking))) {
      // Its upstream has its last transaction, so other members may read from it from now on.
      await allowOnly(session, replicaAccounts(this.#parts), replicaAccounts(this.#parts));
      await follow(session);
      this.#asking = undefined;
      this.#mayLack = false;
    }
    this.#rounds += 1;
    if (this.#rounds % LOOK_EVERY !== 0) return;
    const status = await replicaStatus(session);
    if (status !== undefined) await this.#mend(status, lease, running);
    await this.#measureLag(upstream, lease, running, status);
    if (!isDeepStrictEqual(await this.#parts.upstream(upstream), this.#upstream)) this.#follows = undefined;
  }

  /** Lag is measured whether or not anybody asks, since it counts from when a transaction was first seen. */
  async #measureLag(
    upstream: MemberAddress,
    lease: Lease,
    { session }: Running,
    status: ReplicaStatus | undefined,
  ): Promise<void> {
    const { ask, clock, keeper } = this.#parts;
    if (status === undefined || clock() - this.#upstreamLag.at < keeper.relax(LAG_INTERVAL)) return;
    const applied = sequenceOf(await appliedPosition(session));
    this.#lag.note({ received: sequenceOf(status.received), applied }, clock());
    // Once it has caught up, it has again whatever its lost relay log held.
    this.#hasCaughtUp = applied >= sequenceOf(lease.position) && !this.#mayLack && status.behind === 0;
    const seconds = upstream.id === lease.primary ? 0 : ((await ask(upstream))?.behind ?? 0);
    this.#upstreamLag = { seconds, at: clock() };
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
    this.isReceiving = receives;
    const isAtWork = applies || this.#asking !== undefined;
    if (applyError.code !== 0) await this.#applyAgain(errorText(applyError), lease, running);
    else if (receives && !isAtWork && (await this.resign(STOPPED, lease, running)))
      await startApplying(running.session);
    const isBroken = !receives && isAtWork && receiveError.code !== 0;
    if (isBroken && clock() - this.#connectedAt >= this.#parts.keeper.relax(AGAIN))
      await this.#receiveAgain(receiveError, lease, running);
  }

  /** A standby that applies nothing would acknowledge writes and not have them. @returns whether it is none any more */
  async resign(why: string, lease: Lease, running: Running): Promise<boolean> {
    if (!isStandby(lease, running.life)) return true;
    if (!(await this.#parts.keeper.change({ standby: null }, lease))) return false;
    this.#parts.log(`can't be the standby: ${why}`);
    return true;
  }

  /** What a replica can't apply shows that its data is not that of the primary, unless another try does it. */
  async #applyAgain(why: string, lease: Lease, running: Running): Promise<void> {
    const { clock } = this.#parts;
    if (!(await this.resign(why, lease, running))) return;
    await tolerateMemoryTable(running.session, why);
    const since = clock() - this.#triedAt;
    if (since < TRY_AGAIN || this.divergence !== undefined) return;
    if (since > CALM) this.#tries = 0;
    this.#triedAt = clock();
    this.#tries += 1;
    if (this.#tries > TRIES) this.divergence = why;
    else await startApplying(running.session);
  }

  async #receiveAgain(error: ReplicaStatus['receiveError'], lease: Lease, running: Running): Promise<void> {
    const { code } = error;
    const mayPass = PASSING.has(code) || (await this.#isAhead(lease, running));
    // The error may be from before the upstream had its present data, so it counts only when another try repeats it.
    const refusal = `${code} in epoch ${lease.epoch}`;
    if (!mayPass && this.#refusal === refusal) this.divergence = errorText(error);
    else {
      this.#refusal = mayPass ? undefined : refusal;
      await running.session.run('STOP SLAVE IO_THREAD', 'START SLAVE IO_THREAD');
      this.#connectedAt = this.#parts.clock();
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

/** The agent tells strangers nothing that follows the number, so the server's text must come after it. */
function errorText({ code, text }: ReplicaStatus['applyError']): string {
  return `error ${code}: ${text}`;
}

/** What does not mend by itself. */
function problemOf({ applyError, receives, receiveError }: ReplicaStatus): string | undefined {
  if (applyError.code !== 0) return errorText(applyError);
  if (receives || receiveError.code !== NOT_TRUSTED) return undefined;
  return 'it reads no writes: the server that has them has another certificate. Give all servers the same one, and start them anew';
}
