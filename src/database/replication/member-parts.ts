/** What a member of a replicated database is given, and what its duties share. */
import type { SeveralServers } from '../../app/several-servers.ts';
import type { Account } from '../accounts.ts';
import type { DataReport } from '../recovery/data-report.ts';
import type { LeaseKeeper } from './lease-keeper.ts';
import type { ServerSession } from './server-session.ts';

export interface MemberAddress {
  readonly id: string;
  readonly host: string;
  /** Of its server. */
  readonly port: number;
}

/** Where its server listens, as others know it. */
export function placeOf({ host, port }: Pick<MemberAddress, 'host' | 'port'>): string {
  return `${host} ${port}`;
}

/** How a replica reads the writes of another member. */
export interface Upstream extends Account {
  readonly host: string;
  readonly port: number;
  /** With the certificate that the members share; a server of an earlier version, which is about to be replaced, has none. */
  readonly isEncrypted: boolean;
}

/** What a member tells the others of its server. */
export interface MemberState {
  /** The start of its server; undefined while there is none. */
  readonly life?: string | undefined;
  readonly role: 'primary' | 'replica' | 'down';
  /** Of a replica: where it reads from (`placeOf`), whether it receives and applies, and what it has received, as a GTID. */
  readonly follows?: string | undefined;
  readonly receives?: boolean | undefined;
  readonly applies?: boolean | undefined;
  readonly received?: string | undefined;
  /** Up to where it has the writes. */
  readonly gtid?: string | undefined;
  /** Seconds behind, as far as it knows. */
  readonly behind?: number | undefined;
  /** What is wrong, for people. */
  readonly problem?: string | undefined;
  /** What works for now and needs a person's attention, a sentence each. */
  readonly warnings?: readonly string[] | undefined;
  /** The machine that it runs on, where there are several. */
  readonly node?: string | undefined;
  /** A member of an earlier release does not report it. */
  readonly data?: DataReport | undefined;
  /** Of a member of a Galera cluster. */
  readonly galera?: GaleraState | undefined;
  /** How it copies the others now, and how it is to. */
  readonly topology?: SeveralServers;
  readonly wanted?: SeveralServers;
  /** The ids of the members that it was told of at its start. */
  readonly knows?: readonly string[];
}

export interface GaleraState {
  /** It has a server, which may still begin to work. */
  readonly runs: boolean;
  /** It works together with the majority of the servers, and has what they have. */
  readonly isPart: boolean;
  readonly isSynced: boolean;
  /** How far its data goes, as `UUID:SEQNO`; null: it has none of a cluster, undefined: it does not know yet. */
  readonly position?: string | null | undefined;
  /** The first write that it can still hand on by itself. */
  readonly keptFrom?: number | undefined;
  /** It gets another one's data just now. */
  readonly copies?: boolean;
}

/** What looks after a member's server and decides with the others who takes writes. */
export interface Tending {
  /** Whether connections for writes belong here. */
  readonly takesWrites: boolean;
  /** Whether its data is proven, so that other members may clone it. */
  readonly mayDonate: boolean;
  state(): Promise<MemberState>;
  /** Called after `run`, when the server is about to be stopped cleanly. */
  prepareStop?(): Promise<void>;
  /** Works until the signal is aborted; the server runs on then. */
  run(signal: AbortSignal): Promise<void>;
}

/** The server of this member, whoever runs it. */
export interface MemberServer {
  /**
   * Resolves when it responds, read-only and with the accounts of the other members locked. As a replica it discards the transactions at
   * the end of its binary log that nobody has acknowledged, and as a primary it keeps them. @param life by which the others know this start
   */
  start(as: 'primary' | 'replica', life: string): Promise<void>;
  /** Resolves when the one that was started last has ended. */
  readonly ended: Promise<void>;
  readonly isRunning: boolean;
  /** At once, so that nothing it does afterwards counts. */
  kill(): void;
  connect(account: Account, timeout: number): Promise<ServerSession>;
  /** Adds what it had received and not applied when it ended. @throws when that is not whole */
  replay(server: ServerSession): Promise<void>;
  /** What is known of its data without a running server. */
  describe(): Promise<DataReport>;
  /** Why it cannot start as a replica although its data is intact. */
  readonly obstacle: string | undefined;
  /** The corruption that was found so far does not count any more, because no other member has better data. */
  acceptDamage(): void;
  /** Its disk is not full. */
  hasRoom(): Promise<boolean>;
  /** Stamps the data with the history that it belongs to from now on, and with the epoch. */
  noteHistory(history: string | null, epoch: number): Promise<void>;
  /** Replaces the data by a clone of another member's. The former data is kept, unless the donor is known to have all of it. */
  copyFrom(member: MemberAddress, former: { readonly isRedundant: boolean }): Promise<void>;
}

export interface MemberParts {
  readonly self: MemberAddress;
  readonly node?: string | undefined;
  /** Writes that no replica can acknowledge are made all the same. */
  readonly writesAlone: boolean;
  /** Ids of all members, in the order that gives each its `server_id`. */
  readonly order: readonly string[];
  readonly others: readonly MemberAddress[];
  readonly admin: Account;
  /** Writes rows that show that the standby still acknowledges. */
  readonly heartbeat: Account;
  /** With which a member reads another one's writes. */
  readonly replica: (id: string) => Account;
  /** How this one reads those of another one now. */
  readonly upstream: (member: MemberAddress) => Promise<Upstream>;
  readonly server: MemberServer;
  readonly keeper: LeaseKeeper;
  /** Undefined when its agent does not respond in time. */
  readonly inspect: (member: MemberAddress) => Promise<MemberState | undefined>;
  /** The same, and also undefined when it has no server. */
  readonly ask: (member: MemberAddress) => Promise<MemberState | undefined>;
  /** The last GTID of each writer that a member's server has. @throws when it does not respond */
  readonly logged: (member: MemberAddress) => Promise<string>;
  /** Whether a member's server has ended for certain, where that can be seen. */
  readonly hasEnded: (member: MemberAddress) => Promise<boolean>;
  /** Resolves when no proxy leads anybody here for writes any more, once this member has stopped taking them. */
  readonly withdrawn: () => Promise<void>;
  /** Monotonic; ms. */
  readonly clock: () => number;
  readonly log: (line: string) => void;
}

/** The running server, as a member's duties work on it. */
export interface Running {
  readonly session: ServerSession;
  readonly life: string;
}
