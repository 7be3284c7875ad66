/**
 * The role that decides when a member is re-cloned, and from which donor. A clone never replaces acknowledged writes
 * that the primary lacks.
 */
import { FORKED } from './branches.ts';
import type { ReplicationDependencies } from './dependencies.ts';
import { sequenceOf, writerOf } from './gtid.ts';
import type { DatabaseLease } from '../cluster/lease.ts';
import type { MemberAddress, MemberState, RunningServer } from '../cluster/member.ts';
import { appliedPosition } from './replication-sql.ts';
import { isErrant } from './errant-transactions.ts';
import { mayDiffer } from '../verify/comparison-record.ts';

/** A failure within this many ms of a clone shows that cloning does not fix it. */
const FRESH = 600_000;
/** How long such a member waits before it clones again, in ms. */
const RETRY = 3_600_000;

/** The prefix of a replica's error when its upstream has purged the binary logs that it needs. */
const PURGED = 'error 1236';

/** Whether the primary has a replica's last transaction, and who wrote it if not: the replica itself, or a primary. */
type ReplicaComparison = 'behind' | 'errant' | 'acknowledged';

/** The last clone, and the failure that it was meant to fix. */
interface Cloned {
  readonly failure: string;
  readonly epoch: number;
  readonly at: number;
}

export class CloneRole {
  readonly #deps: ReplicationDependencies;
  #due: { readonly failure: string | undefined; readonly isRedundant: boolean } = {
    failure: undefined,
    isRedundant: false,
  };
  #last: Cloned | undefined;
  #refusal: { readonly text: string; readonly at: number; readonly epoch: number } | undefined;
  /** The last clone from the standby has failed. */
  #prefersPrimary = false;

  constructor(deps: ReplicationDependencies) {
    this.#deps = deps;
  }

  get problem(): string | undefined {
    const { keeper, clock } = this.#deps;
    const { text, at = 0, epoch } = this.#refusal ?? {};
    return epoch === keeper.lease?.epoch && clock() - at < RETRY ? text : undefined;
  }

  /**
   * Decides whether to re-clone now.
   * @param cause why the data cannot be used
   * @param running the member's server, if it is running
   */
  async isDue(cause: string, lease: DatabaseLease, running?: RunningServer): Promise<boolean> {
    const { others, fetchRunning, server } = this.#deps;
    const primary = others.find(({ id }) => id === lease.primary);
    if (lease.state !== 'active' || primary === undefined || this.problem !== undefined) return false;
    // The replica may still be applying writes, so its position is read before the primary's.
    const own = running && (await appliedPosition(running.session));
    const primaryState = await fetchRunning(primary);
    if (!isIntactPrimary(primaryState)) return false;
    const { hasData, history } = await server.describe();
    this.#due = { failure: undefined, isRedundant: false };
    if (!hasData || history !== lease.history) return true;
    const comparison = own === undefined ? own : await this.#compare(own, primary, primaryState.gtid, cause);
    return this.#mayReplace(cause, lease, comparison);
  }

  /** Decides for data that belongs to this database. */
  async #mayReplace(
    cause: string,
    lease: DatabaseLease,
    comparison: ReplicaComparison | undefined,
  ): Promise<boolean> {
    if (comparison === 'acknowledged') return this.#dispute(lease);
    // Errant transactions are different each time, so they never count as a repeated failure.
    const failure = comparison === 'errant' ? undefined : cause.replaceAll(/\d+/g, '');
    if (this.#isRepeatedFailure(failure, lease)) return this.#refuse(cause, lease);
    this.#deps.log(`its data needs a re-clone (${cause})`, 'warn');
    const isBehind = comparison === 'behind' && cause.startsWith(PURGED);
    this.#due = { failure, isRedundant: isBehind && !mayDiffer(lease, this.#deps.self.id) };
    return true;
  }

  /**
   * Compares this replica with the primary. A replica applies and acknowledges only what a primary sent, so the primary
   * must have everything except the replica's own errant writes.
   */
  async #compare(
    own: string,
    primary: MemberAddress,
    reached: string | undefined,
    cause: string,
  ): Promise<ReplicaComparison> {
    const { order, self, logged } = this.#deps;
    const serverId = order.indexOf(self.id) + 1;
    const logState = { serverId, logged: await logged(primary) };
    const isAhead = own !== '' && (sequenceOf(own) > sequenceOf(reached) || isErrant(own, logState));
    if (!isAhead && cause !== FORKED) return 'behind';
    return writerOf(own) === serverId ? 'errant' : 'acknowledged';
  }

  /** Revokes the primary's lease, so that all members stop and wait for the operator. */
  async #dispute(lease: DatabaseLease): Promise<false> {
    const { keeper, log } = this.#deps;
    const stop = { primary: null, state: 'released', standby: null, wanted: null, disputed: true } as const;
    if (await keeper.change(stop, lease))
      log(`has acknowledged writes that ${lease.primary ?? ''} lacks, and revokes its lease`, 'error');
    return false;
  }

  /** A schema change since the last clone is a new cause, even if the error is the same. */
  #isRepeatedFailure(failure: string | undefined, lease: DatabaseLease): boolean {
    const last = this.#last;
    const { epoch } = lease;
    return (
      !mayDiffer(lease, this.#deps.self.id) &&
      last !== undefined &&
      last.failure === failure &&
      last.epoch === epoch &&
      this.#deps.clock() - last.at < FRESH
    );
  }

  #refuse(cause: string, { epoch }: DatabaseLease): false {
    const { log, clock } = this.#deps;
    const text =
      `a fresh clone has failed in the same way, so it is not cloned again: ${cause}. ` +
      'Fix the cause at the primary and restart this member, or it tries again in an hour';
    this.#refusal = { text, at: clock(), epoch };
    log(text, 'error');
    return false;
  }

  /** Prefers the standby, which spares the primary and keeps running through a failover, unless it may have other values. */
  #donor(): MemberAddress | undefined {
    const { keeper, others } = this.#deps;
    const { primary, standby } = keeper.lease ?? {};
    const isSuspect = this.#prefersPrimary || mayDiffer(keeper.lease, standby?.id);
    const donors = isSuspect ? [primary] : [standby?.id, primary];
    return donors.flatMap((donor) => others.filter(({ id }) => id === donor))[0];
  }

  /** Clones a donor. The server must not be running. */
  async clone(): Promise<void> {
    const { keeper, server, log, clock } = this.#deps;
    const { primary, history = null } = keeper.lease ?? {};
    const donor = this.#donor();
    if (donor === undefined) return;
    const { failure, isRedundant } = this.#due;
    log(`clones the data of ${donor.id}`);
    this.#prefersPrimary = donor.id !== primary;
    await server.cloneFrom(donor, { isRedundant });
    this.#prefersPrimary = false;
    // The epoch is stamped once the server follows a primary.
    await server.noteHistory(history, 0);
    const epoch = keeper.lease?.epoch ?? 0;
    this.#last = failure === undefined ? undefined : { failure, epoch, at: clock() };
  }
}

/** A primary whose server has not told its position would seem to lack every write. */
function isIntactPrimary(state: MemberState | undefined): state is MemberState {
  return state?.role === 'primary' && state.gtid !== undefined && state.data?.damage === undefined;
}
