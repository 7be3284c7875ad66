/** The dependencies of a replication member, shared by its roles. */
import type { Log } from '../../base/log.ts';
import type { Account } from '../accounts.ts';
import type { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { MemberAddress, Upstream, MemberState, MemberServer } from '../cluster/member.ts';
import type { PaceDependencies } from '../cluster/reconcile-pace.ts';
import type { GateDependencies } from '../cluster/switchover-gate.ts';

export interface ReplicationDependencies {
  readonly self: MemberAddress;
  readonly node?: string | undefined;
  /** Whether the primary keeps accepting writes when no replica can acknowledge them. */
  readonly writesAlone: boolean;
  /** The ids of all members, in `server_id` order. */
  readonly order: readonly string[];
  readonly others: readonly MemberAddress[];
  readonly admin: Account;
  /** The account that writes heartbeat rows. */
  readonly heartbeat: Account;
  /** Returns the names of the server's replication accounts, including those of members that are not known yet. */
  readonly replicaAccounts: () => readonly string[];
  /** Returns the current connection settings for replicating from a member. */
  readonly upstream: (member: MemberAddress) => Promise<Upstream>;
  readonly server: MemberServer;
  readonly keeper: LeaseKeeper;
  /** Returns a member's state, or undefined if its agent does not respond in time. */
  readonly inspect: (member: MemberAddress) => Promise<MemberState | undefined>;
  /** Like `inspect`, but also returns undefined if the member has no running server. */
  readonly fetchState: (member: MemberAddress) => Promise<MemberState | undefined>;
  /**
   * Returns the last GTID of each writer that a member's server has.
   * @throws if the member does not respond
   */
  readonly logged: (member: MemberAddress) => Promise<string>;
  /** Returns whether a member's server has certainly exited, where that can be detected. */
  readonly hasEnded: (member: MemberAddress) => Promise<boolean>;
  /** Returns whether another member has this primary's values. */
  readonly agreement: GateDependencies['agreement'];
  readonly watchExit: PaceDependencies['watchExit'];
  /** Resolves when no proxy routes writes here any more. Call it after this member has stopped accepting them. */
  readonly withdrawn: () => Promise<void>;
  /** A monotonic clock, in ms. */
  readonly clock: () => number;
  readonly log: Log;
}
