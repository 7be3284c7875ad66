/** The dependencies of a replication member, shared by its roles. */
import type { Account } from '@holdfast/mariadb/accounts';
import type { MemberDependencies } from '../cluster/member-dependencies.ts';
import type { MemberAddress, MemberServer, Upstream } from '../cluster/member.ts';
import type { ApplyBlockers } from './apply-blockers.ts';

export interface ReplicationDependencies extends MemberDependencies {
  readonly node?: string | undefined;
  /** Whether the primary keeps accepting writes when no replica can acknowledge them. */
  readonly writesAlone: boolean;
  /** The account that writes heartbeat rows. */
  readonly heartbeat: Account;
  /** Returns the names of the server's replication accounts, including those of members that are not known yet. */
  readonly replicaAccounts: () => readonly string[];
  /** Returns the current connection settings for replicating from a member. */
  readonly upstream: (member: MemberAddress) => Promise<Upstream>;
  readonly server: MemberServer;
  readonly blockers: Pick<ApplyBlockers, 'check'>;
  /** Like `fetchState`, but also returns undefined if the member has no running server. */
  readonly fetchRunning: MemberDependencies['fetchState'];
  /**
   * Returns the last GTID of each writer that a member's server has.
   * @throws if the member does not respond
   */
  readonly logged: (member: MemberAddress) => Promise<string>;
}
