/**
 * The types that replication and Galera members share: addresses, reported state, and the interfaces of a member and
 * its server.
 */
import type { ServerSession } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import type { SeveralServers } from '@holdfast/mariadb/options';
import type { DataReport } from '../recovery/data-report.ts';
import type { RelaxedFiles } from '../recovery/relaxed-files.ts';

export interface MemberAddress {
  readonly id: string;
  readonly host: string;
  /** The port of its MariaDB server. */
  readonly port: number;
}

/** Returns a key for a server's address, for comparing replication sources. */
export function addressKey({ host, port }: Pick<MemberAddress, 'host' | 'port'>): string {
  return `${host} ${port}`;
}

/** The connection settings with which a replica replicates from another member. */
export interface Upstream extends Account {
  readonly host: string;
  readonly port: number;
}

/** The state that a member reports to the others. */
export interface MemberState {
  /** The run id of its server, or undefined while none is running. */
  readonly life?: string | undefined;
  readonly role: 'primary' | 'replica' | 'down';
  /**
   * For a replica: its upstream (see `addressKey`), whether its I/O and SQL threads run, and the last GTID that it
   * received.
   */
  readonly follows?: string | undefined;
  readonly receives?: boolean | undefined;
  readonly applies?: boolean | undefined;
  readonly received?: string | undefined;
  /** The position of its last applied transaction. */
  readonly gtid?: string | undefined;
  /** Set for a moment after it has lost its binary log: the position after which the new one begins. */
  readonly logBegins?: string | undefined;
  /** Its replication lag in seconds, as far as it knows. */
  readonly behind?: number | undefined;
  /** What is wrong, as a message for the user. */
  readonly problem?: string | undefined;
  /** Conditions that need attention but break nothing yet, one sentence each. */
  readonly warnings?: readonly string[] | undefined;
  /** The Kubernetes node that it runs on. */
  readonly node?: string | undefined;
  readonly data?: DataReport | undefined;
  /** Set only for a Galera member. */
  readonly galera?: GaleraState | undefined;
  /** Its server's event scheduler may be running. */
  readonly runsEvents?: boolean | undefined;
  /** Its active topology and its desired topology. */
  readonly topology?: SeveralServers;
  readonly wanted?: SeveralServers;
  /** The last restore that it has followed, if there was one. */
  readonly restore?: number | undefined;
  /** Its agent is shutting down. */
  readonly isStopping?: boolean | undefined;
  /** The ids of the members that it knows. */
  readonly knows?: readonly string[];
}

export interface GaleraState {
  /** Its server is running, but may still be starting. */
  readonly runs: boolean;
  /** Its server may still commit writes of its own. Unlike the role, this stays up to date while the member stops. */
  readonly isWritable?: boolean;
  /** Whether it is ready in the primary component, and whether it is Synced. */
  readonly isPart: boolean;
  readonly isSynced: boolean;
  /**
   * Its position as `UUID:SEQNO`. Null means that the data belongs to no cluster, and undefined that it is not known
   * yet.
   */
  readonly position?: string | null | undefined;
  /** The oldest write-set that it can serve by IST. */
  readonly keptFrom?: number | undefined;
  /** It is currently cloning another member. */
  readonly copies?: boolean;
  /** The number of servers in its component. */
  readonly size?: number | undefined;
  /** Its server is writable because of `writers: all`. */
  readonly isCoWriter?: boolean;
  /** For such a server, a recent position that survives a crash. */
  readonly flushed?: string | undefined;
}

export type CoWriterHealth = 'up' | 'draining' | 'down';

/** Manages a member's server, and decides with the other members which one accepts writes. */
export interface ClusterMember {
  /** Whether the proxies should route writes here. */
  readonly acceptsWrites: boolean;
  /** Whether another member may take over as soon as this one's lease has expired. */
  readonly isFencedByLease?: boolean;
  /** With `writers: all`, whether the proxies should give it new connections, leave it its open ones, or cut them. */
  readonly coWriter?: CoWriterHealth;
  /** Whether its data is verified, so that other members may clone it. */
  readonly mayDonate: boolean;
  /** It has nothing to do, and nothing has happened for a while. See reconcile-pace.ts. */
  readonly isResting: boolean;
  state(): Promise<MemberState>;
  /** Called after `run`, when the server is about to be stopped cleanly. */
  prepareStop?(): Promise<void>;
  /** Runs until the signal is aborted, and leaves the server running. */
  run(signal: AbortSignal): Promise<void>;
}

/** This member's server, independent of how it is run. */
export interface MemberServer {
  /**
   * Starts the server read-only, with the replication accounts locked, and resolves when it responds. As a replica it
   * truncates unacknowledged transactions from its binary log, and as a primary it keeps them.
   * @param runId the run id by which the other members know this start
   */
  start(as: 'primary' | 'replica', runId: string): Promise<void>;
  /** Resolves when the most recently started server has exited. */
  readonly ended: Promise<void>;
  readonly isRunning: boolean;
  /** Kills the server at once, so that it can commit nothing more. */
  kill(): void;
  connect(account: Account, timeout: number): Promise<ServerSession>;
  /**
   * Applies the relay log that was left when the server exited.
   * @throws if that log is incomplete
   */
  replay(server: ServerSession): Promise<void>;
  /** Reports what is known about the data without querying the server. */
  describe(): Promise<DataReport>;
  /** Why it cannot start as a replica although its data is intact. */
  readonly obstacle: string | undefined;
  readonly relaxed: RelaxedFiles;
  /** Reports the data as corrupt until the next start or clone. */
  noteDamage(damage: string): void;
  /** Forgets the corruption found so far, because no other member has better data. */
  acceptDamage(): void;
  /** Returns whether the disk has free space. */
  hasRoom(): Promise<boolean>;
  /** Stamps the data with the history that it belongs to from now on, and with the epoch. */
  noteHistory(history: string | null, epoch: number): Promise<void>;
  /**
   * Replaces the data with a clone of another member's. The former data is kept, unless the donor is known to have all
   * of it.
   */
  cloneFrom(member: MemberAddress, former: { readonly isRedundant: boolean }): Promise<void>;
}

/** A running server: its admin session and its run id. */
export interface RunningServer {
  readonly session: ServerSession;
  readonly runId: string;
}
