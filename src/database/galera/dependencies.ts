/** The dependencies of a Galera member, shared by its roles. */
import type { Log } from '../../base/log.ts';
import type { Account } from '../accounts.ts';
import type { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { MemberAddress, MemberState } from '../cluster/member.ts';
import type { PaceDependencies } from '../cluster/reconcile-pace.ts';
import type { GaleraServer } from './galera-server.ts';
import type { GateDependencies } from '../cluster/switchover-gate.ts';

export interface GaleraDependencies {
  readonly self: MemberAddress;
  readonly others: readonly MemberAddress[];
  /** The ids of all members, in a stable order. */
  readonly order: readonly string[];
  /** The file says `writers: all`, and the server is configured for it. */
  readonly isMultiPrimary: boolean;
  readonly admin: Account;
  readonly server: GaleraServer;
  readonly keeper: LeaseKeeper;
  /** Returns a member's state, or undefined if its agent does not respond in time. */
  readonly fetchState: (member: MemberAddress) => Promise<MemberState | undefined>;
  /** Returns whether a member's server has certainly exited. */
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
