/**
 * Records in the lease that the members cannot choose a primary. `holdfast status` shows this, and the operator can
 * then choose one.
 */
import type { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { DatabaseLease, LeaseChange } from '../cluster/lease.ts';
import { blockedText, type MemberReport, type Undecided } from './data-report.ts';

/**
 * How long a state must last before it is published, in ms. A member may just be restarting, and crash recovery takes
 * time.
 */
const PATIENCE = { unresponsive: 10_000, starting: 60_000, final: 1_000 } as const;

export class BlockedNotice {
  readonly #keeper: LeaseKeeper;
  readonly #clock: () => number;
  #since: { readonly kind: keyof typeof PATIENCE; readonly at: number } | undefined;
  /** The text that this member has published. Members with different views must not keep overwriting each other. */
  text: string | undefined;

  constructor(keeper: LeaseKeeper, clock: () => number) {
    this.#keeper = keeper;
    this.#clock = clock;
  }

  clear(): void {
    this.#since = undefined;
    this.text = undefined;
  }

  /** @param more other lease fields to change in the same write */
  async raise(
    undecided: Undecided,
    members: readonly MemberReport[],
    lease: DatabaseLease,
    more: LeaseChange = {},
  ): Promise<void> {
    const keeper = this.#keeper;
    if (!this.#hasLasted(undecided.awaited ?? 'final')) return;
    const text = blockedText(undecided, members, lease.history);
    // Since `lease` was read, another member may have published a notice, and the operator may have answered it.
    const isFirst = keeper.lease?.blocked === null;
    if (text === this.text && !isFirst) return;
    // A switchover that was requested earlier must not count as the operator's answer.
    const first = isFirst ? { wanted: null } : {};
    if (await keeper.change({ blocked: text, ...first, ...more }, lease)) this.text = text;
  }

  #hasLasted(kind: keyof typeof PATIENCE): boolean {
    if (this.#since?.kind !== kind) this.#since = { kind, at: this.#clock() };
    // A primary that still updates the lease is alive, and only unreachable from this member.
    const waited = Math.min(this.#clock() - this.#since.at, this.#keeper.unresponsiveFor);
    return waited >= this.#keeper.stretch(PATIENCE[kind]);
  }
}
