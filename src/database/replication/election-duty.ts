/** What a member does while nobody serves as the primary: it collects everybody's report and follows the verdict of `elect`. */
import { randomUUID } from 'node:crypto';
import { BlockedNotice } from '../recovery/blocked-notice.ts';
import type { Reported } from '../recovery/data-report.ts';
import { elect, type Verdict } from '../recovery/election.ts';
import { nextEpoch } from '../recovery/first-start.ts';
import { claimOf, type Lease, type LeaseChange } from './lease.ts';
import type { MemberParts, MemberState } from './member-parts.ts';

/** In ms. */
const TIMING = {
  /** Between two elections. */
  poll: 100,
  /** How long a running standby has to take over, and members that are not needed have to respond. */
  grace: 4_000,
  /** The same after a switchover, since the former primary loses nothing by waiting. */
  switchover: 15_000,
} as const;

/** This member is to become the primary. */
export interface Won {
  /** Its data begins a new history. */
  readonly isNew: boolean;
  readonly epoch: number;
  readonly claim: LeaseChange;
}

export class ElectionDuty {
  readonly #parts: MemberParts;
  readonly #own: () => Promise<MemberState>;
  readonly #notice: BlockedNotice;
  #heldAt = -Infinity;

  constructor(parts: MemberParts, own: () => Promise<MemberState>) {
    this.#parts = parts;
    this.#own = own;
    this.#notice = new BlockedNotice(parts.keeper, parts.clock);
  }

  get problem(): string | undefined {
    return this.#parts.keeper.lease?.blocked === null ? undefined : this.#notice.text;
  }

  /** There is a primary. */
  rest(): void {
    this.#notice.clear();
  }

  /** Whether the lease's primary is another member, which confirms that it serves. */
  async isLed({ state, primary }: Lease): Promise<boolean> {
    const { others, ask } = this.#parts;
    const leader = others.find(({ id }) => id === primary);
    const isLed = state === 'active' && leader !== undefined && (await ask(leader))?.role === 'primary';
    if (isLed) this.rest();
    return isLed;
  }

  /** @param hasSwitchedOver this member was the primary and has released the lease with its server running */
  async hold(lease: Lease, hasSwitchedOver: boolean): Promise<Won | undefined> {
    const { order, self, keeper, clock } = this.#parts;
    if (clock() - this.#heldAt < keeper.relax(TIMING.poll)) return undefined;
    const states = await Promise.all(order.map((id) => this.#stateOf(id)));
    this.#heldAt = clock();
    const members = order.map((id, index) => ({ id, data: states[index]?.data }));
    const verdict = states.some((state) => state?.role === 'primary')
      ? undefined
      : this.verdictOn(lease, members);
    if (verdict?.kind === 'ask') return this.#raise(verdict, members, lease);
    this.rest();
    if (verdict?.id !== self.id) return undefined;
    const isNew = verdict.kind === 'begin';
    return isNew || this.#isTime(lease, states, hasSwitchedOver)
      ? this.#won(isNew, lease, members)
      : undefined;
  }

  #won(isNew: boolean, lease: Lease, members: readonly Reported[]): Won {
    const { id } = this.#parts.self;
    const epoch = nextEpoch(lease, members);
    const history = members.find((member) => member.id === id)?.data?.history ?? lease.history;
    // A new history runs as a single server would, until another member has a clone of it.
    const data = isNew
      ? { history: randomUUID(), alone: true, position: null, branches: [] }
      : { history, alone: lease.alone && lease.primary === id };
    return { isNew, epoch, claim: { ...claimOf(id, epoch), ...data } };
  }

  /** The tests replace this to show that their checks catch a member that believes its own volume. */
  verdictOn(lease: Lease, members: readonly Reported[]): Verdict {
    return elect(lease, members);
  }

  async #raise(...notice: Parameters<BlockedNotice['raise']>): Promise<undefined> {
    const before = this.#notice.text;
    await this.#notice.raise(...notice);
    if (this.#notice.text !== undefined && this.#notice.text !== before) this.#parts.log(this.#notice.text);
  }

  /** A running standby goes first. Members that are not needed still get a moment, since they would notice a rolled-back lease. */
  #isTime(lease: Lease, states: readonly (MemberState | undefined)[], hasSwitchedOver: boolean): boolean {
    const { keeper } = this.#parts;
    const grace = keeper.stretch(hasSwitchedOver ? TIMING.switchover : TIMING.grace);
    if (keeper.silentFor > grace) return true;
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
    const { others, inspect } = this.#parts;
    const other = others.find((member) => member.id === id);
    return other === undefined ? this.#own() : inspect(other);
  }
}
