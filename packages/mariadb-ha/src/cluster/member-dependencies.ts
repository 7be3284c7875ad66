/** The dependencies that replication and Galera members have in common. */
import type { Log } from '@holdfast/base';
import type { ServerSession } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import type { MemberAddress, MemberState } from './member.ts';
import type { PaceDependencies } from './reconcile-pace.ts';
import type { GateDependencies } from './switchover-gate.ts';

export interface MemberDependencies extends GateDependencies, Pick<PaceDependencies, 'watchExit'> {
  readonly self: MemberAddress;
  readonly others: readonly MemberAddress[];
  /** The ids of all members, in `server_id` order. */
  readonly order: readonly string[];
  readonly admin: Account;
  /** Returns a member's state, or undefined if its agent does not respond in time. */
  readonly fetchState: (member: MemberAddress) => Promise<MemberState | undefined>;
  /** Returns whether a member's server has certainly exited, where that can be detected. */
  readonly hasExited: (member: MemberAddress) => Promise<boolean>;
  /** Resolves when no proxy routes writes here any more. Call it after this member has stopped accepting them. */
  readonly withdrawn: () => Promise<void>;
  /** Returns whether a schema change that has not been compared yet may have given this server values of its own. */
  readonly hasUncomparedValues: (session: ServerSession) => Promise<boolean>;
  readonly log: Log;
}
