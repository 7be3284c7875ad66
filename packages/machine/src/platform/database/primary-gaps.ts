/** Remembers how the database lost its primary, for as long as none serves. Pure. */
import { firstLine } from '@holdfast/base/text';
import {
  hasServingPrimary,
  switchoverOf,
  type DatabaseMember,
  type PrimaryGap,
} from '@holdfast/engine/platform';
import type { DatabaseLease } from '@holdfast/mariadb-ha/cluster';

export class PrimaryGaps {
  #gap: PrimaryGap | undefined;
  #failure: { readonly id: string; readonly cause: string } | undefined;

  /** A primary that has crashed is soon ready again as a replica, but its crash is still the cause of the outage. */
  withCause(lease: DatabaseLease, members: readonly DatabaseMember[]): readonly DatabaseMember[] {
    if (hasServingPrimary(members)) this.#failure = undefined;
    const { id, state, problem } = members.find((one) => one.id === lease.primary) ?? {};
    if (id !== undefined && state !== 'ready' && problem !== undefined)
      this.#failure ??= { id, cause: firstLine(problem).replace(/^it is restarting \((.*)\)$/, '$1') };
    const failure = this.#failure;
    return members.map((member) =>
      member.id === failure?.id && member.state === 'ready'
        ? { problem: `it is back after a failure (${failure.cause})`, ...member }
        : member,
    );
  }

  /** Call it once for each observation. */
  switchover(
    lease: DatabaseLease,
    members: readonly DatabaseMember[],
    now: number,
  ): ReturnType<typeof switchoverOf> {
    const found = switchoverOf(lease, members, this.#gap, now);
    const gap = { since: this.#gap?.since ?? now, isOutage: found.switchingTo === undefined };
    this.#gap = hasServingPrimary(members) ? undefined : gap;
    return found;
  }
}
