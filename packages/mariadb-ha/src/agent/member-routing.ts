/** Computes a member's routing updates for the SQL proxies. They agree with its health checks, and add how long the answer is valid. */
import { isIP } from 'node:net';
import { sleep, untilTick } from '@holdfast/base';
import { UpdateFeed, type Access, type Offer } from '@holdfast/sql-proxy/agent';
import type { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { MemberSettings } from '../cluster/member-settings.ts';
import type { ClusterMember, CoWriterHealth } from '../cluster/member.ts';
import { checkTimeout } from '../cluster/proxy-config.ts';

/** All values are in ms. */
const TIMING = {
  /** How often the offer is checked if the lease does not change, and while this member is about to accept writes. */
  resting: 1_000,
  opening: 10,
  /** A restarted agent waits longer than this before it counts on no proxy using its server. See proxy-routes.ts. */
  longestWriteLease: 1_000,
} as const;
/**
 * A write lease may end later than the primary's own fence, by this fraction of the failover timeout. That is safe, because the standby
 * takes over no sooner than 0.3 of the timeout after the fence.
 */
const BEYOND_FENCE = 0.2;
/** A replica whose server has not responded for this many failover timeouts is drained, and then closed. */
const SILENCE = { draining: 1.5, closed: 3 } as const;

const CO_WRITER: Readonly<Record<CoWriterHealth, Access>> = { up: 'open', draining: 'full', down: 'closed' };

export interface MemberRoutingDependencies {
  readonly self: string;
  /** These two are replaced with each generation. */
  readonly member: () => Pick<ClusterMember, 'acceptsWrites' | 'isFencedByLease'>;
  readonly keeper: () => LeaseKeeper;
  readonly members: () => readonly MemberSettings[];
  readonly coWriter: () => CoWriterHealth;
  /** Returns what the server offers as a replica. It waits for the server. */
  readonly checkReplica: () => Promise<Access>;
  /** Returns the run id of the server, while it runs. */
  readonly runId: () => string | undefined;
  /** `database.failoverTimeout`, in ms. */
  readonly failoverTimeout: number;
  /** `database.staleReads` */
  readonly staleReads: boolean;
  readonly clock: () => number;
}

export class MemberRouting {
  readonly feed: UpdateFeed;
  readonly #deps: MemberRoutingDependencies;
  #replica: { readonly access: Access; readonly runId: string | undefined } | undefined;
  /** When the check of the replica began that has not returned yet. */
  #checkingSince: number | undefined;

  constructor(deps: MemberRoutingDependencies) {
    const { self, members, keeper, clock } = deps;
    this.#deps = deps;
    this.feed = new UpdateFeed({
      offer: () => this.#offer(),
      about: () => ({
        port: members().find(({ id }) => id === self)?.port ?? 0,
        // A pod's name does not resolve before it is ready.
        peers: members().flatMap(({ id, host, agentPort }) =>
          id === self || isIP(host) === 0 ? [] : [{ host, port: agentPort }],
        ),
        timeout: keeper().timeout,
      }),
      writeLease: () => this.#writeLease(),
      clock,
    });
  }

  /** Runs until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const { self, keeper, member } = this.#deps;
    const checking = this.#keepCheckingReplica(signal);
    while (!signal.aborted) {
      if (this.feed.hasFollowers) this.feed.publish();
      const { primary, state } = keeper().lease ?? {};
      const isOpening =
        this.feed.hasFollowers && primary === self && state !== 'released' && !member().acceptsWrites;
      await keeper().nextChange(isOpening ? keeper().relax(TIMING.opening) : this.#untilTick(), signal);
    }
    await checking;
  }

  async #keepCheckingReplica(signal: AbortSignal): Promise<void> {
    const { checkReplica, runId, clock } = this.#deps;
    for (; !signal.aborted; await sleep(this.#untilTick(), signal)) {
      const run = runId();
      this.#checkingSince = clock();
      const access = this.feed.hasFollowers ? await checkReplica().catch((): Access => 'closed') : 'closed';
      this.#replica = { access, runId: run };
      this.#checkingSince = undefined;
      if (this.feed.hasFollowers) this.feed.publish();
    }
  }

  #untilTick(): number {
    return untilTick(TIMING.resting, this.#deps.clock());
  }

  #offer(): Offer {
    const { self, member, keeper, coWriter, runId, staleReads } = this.#deps;
    const { primary, state, epoch = 0 } = keeper().lease ?? {};
    const mayOpen = primary === self && state !== 'released' && runId() !== undefined;
    const otherwise = mayOpen ? 'paused' : 'closed';
    const replica = member().acceptsWrites ? 'closed' : this.#replicaAccess();
    return {
      primary: member().acceptsWrites ? 'open' : otherwise,
      coWriter: CO_WRITER[coWriter()],
      ...(staleReads ? { replica } : { replica: 'closed', currentReplica: replica }),
      epoch,
    };
  }

  #replicaAccess(): Access {
    const { runId, keeper, clock } = this.#deps;
    const { access = 'closed', runId: checked } = this.#replica ?? {};
    const silence = (clock() - (this.#checkingSince ?? clock())) / keeper().timeout;
    if (access === 'closed' || checked !== runId() || silence > SILENCE.closed) return 'closed';
    return silence > SILENCE.draining ? 'draining' : access;
  }

  /** Returns the length of a write lease in ms. It ends before a health check could have marked this member as down. */
  #writeLease(): number {
    const { member, keeper, failoverTimeout } = this.#deps;
    const usual = Math.min(TIMING.longestWriteLease, checkTimeout(failoverTimeout));
    const { validFor, lease } = keeper();
    const margin = BEYOND_FENCE * (lease?.timeouts?.current ?? failoverTimeout);
    return member().isFencedByLease === true ? Math.max(0, Math.min(usual, validFor + margin)) : usual;
  }
}
