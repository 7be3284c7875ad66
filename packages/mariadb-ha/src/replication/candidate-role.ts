/**
 * The role of a member while there is no primary. It collects all members' data reports and follows the result of
 * `elect`.
 */
import { randomUUID } from 'node:crypto';
import { BlockedNotice } from '../recovery/blocked-notice.ts';
import type { MemberReport } from '../recovery/data-report.ts';
import { elect, type ElectionResult } from './election.ts';
import { nextEpoch } from '../recovery/first-start.ts';
import type { ReplicationDependencies } from './dependencies.ts';
import { claimOf, type DatabaseLease, type LeaseChange } from '../cluster/lease.ts';
import type { MemberState } from '../cluster/member.ts';

/** All values are in ms. */
const TIMING = {
  /** The interval between elections. */
  poll: 100,
  /** How long a running standby gets to take over, and how long members that are not required get to respond. */
  grace: 4_000,
  /** The grace period after a switchover. It is longer because the former primary loses nothing by waiting. */
  switchover: 15_000,
} as const;

/** The result for a member that has won the election. */
export interface ElectionWin {
  /** Its data begins a new history. */
  readonly isNew: boolean;
  readonly epoch: number;
  readonly claim: LeaseChange;
}

export class CandidateRole {
  readonly #deps: ReplicationDependencies;
  readonly #own: () => Promise<MemberState>;
  readonly #notice: BlockedNotice;
  #heldAt = -Infinity;

  constructor(deps: ReplicationDependencies, own: () => Promise<MemberState>) {
    this.#deps = deps;
    this.#own = own;
    this.#notice = new BlockedNotice(deps.keeper, deps.clock);
  }

  get problem(): string | undefined {
    return this.#deps.keeper.lease?.blocked === null ? undefined : this.#notice.text;
  }

  /** Called when there is a primary. */
  reset(): void {
    this.#notice.clear();
  }

  /** Returns whether the lease names another member, and that member confirms that it is the primary. */
  async hasPrimary({ state, primary }: DatabaseLease): Promise<boolean> {
    const { others, fetchRunning } = this.#deps;
    const named = others.find(({ id }) => id === primary);
    const hasPrimary =
      state === 'active' && named !== undefined && (await fetchRunning(named))?.role === 'primary';
    if (hasPrimary) this.reset();
    return hasPrimary;
  }

  /**
   * Runs one election.
   * @param hasSwitchedOver this member was the primary and released the lease with its server still running
   */
  async hold(lease: DatabaseLease, hasSwitchedOver: boolean): Promise<ElectionWin | undefined> {
    const { order, self, keeper, clock } = this.#deps;
    if (clock() - this.#heldAt < keeper.relax(TIMING.poll)) return undefined;
    const states = await Promise.all(order.map((id) => this.#stateOf(id)));
    this.#heldAt = clock();
    const members = order.map((id, index) => ({ id, data: states[index]?.data }));
    const result = states.some((state) => state?.role === 'primary')
      ? undefined
      : this.decide(lease, members);
    if (result?.kind === 'ask') return this.#raise(result, members, lease);
    this.reset();
    if (result?.id !== self.id) return undefined;
    const isNew = result.kind === 'begin';
    return isNew || this.#isTime(lease, states, hasSwitchedOver)
      ? this.#won(isNew, lease, members)
      : undefined;
  }

  #won(isNew: boolean, lease: DatabaseLease, members: readonly MemberReport[]): ElectionWin {
    const { id } = this.#deps.self;
    const epoch = nextEpoch(lease, members);
    const history = members.find((member) => member.id === id)?.data?.history ?? lease.history;
    // A new history runs without semi-synchronous replication until another member has cloned it.
    const data = isNew
      ? { history: randomUUID(), alone: true, position: null, branches: [] }
      : { history, alone: lease.alone && lease.primary === id };
    return { isNew, epoch, claim: { ...claimOf(id, epoch), ...data } };
  }

  /** Tests override this to show that their checks catch a member that trusts its own volume. */
  decide(lease: DatabaseLease, members: readonly MemberReport[]): ElectionResult {
    return elect(lease, members);
  }

  async #raise(...notice: Parameters<BlockedNotice['raise']>): Promise<undefined> {
    const before = this.#notice.text;
    await this.#notice.raise(...notice);
    if (this.#notice.text !== undefined && this.#notice.text !== before)
      this.#deps.log(this.#notice.text, 'error');
  }

  /**
   * A running standby goes first. Members that are not required still get a moment to respond, since they would reveal
   * a rolled-back lease.
   */
  #isTime(
    lease: DatabaseLease,
    states: readonly (MemberState | undefined)[],
    hasSwitchedOver: boolean,
  ): boolean {
    const { keeper } = this.#deps;
    const grace = keeper.stretch(hasSwitchedOver ? TIMING.switchover : TIMING.grace);
    if (keeper.unresponsiveFor > grace) return true;
    const hasStandby = states.some(
      (state) => state?.life !== undefined && state.life === lease.standby?.life,
    );
    return (
      lease.state === 'released' &&
      !hasStandby &&
      states.every((state) => state?.data?.position !== undefined)
    );
  }

  async #stateOf(id: string): Promise<MemberState | undefined> {
    const { others, fetchState } = this.#deps;
    const other = others.find((member) => member.id === id);
    return other === undefined ? this.#own() : fetchState(other);
  }
}
