/**
 * The lease says which server may accept writes and which one may replace it. Its store offers compare-and-swap and has
 * no notion of time, so each member measures expiry with its own clock. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { orUndefined } from '@holdfast/base';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { memberSchema } from './member-settings.ts';
import { comparisonRecordSchema, verifyRequestSchema } from '../verify/comparison-record.ts';

/** The point at which an elected primary's writes begin. See branches.ts. */
export interface HistoryBranch {
  /** The sequence number of the last transaction before the branch. */
  readonly after: number;
  readonly marker: number;
}

const leaseSchema = z.object({
  /** Incremented by the store at each write. */
  version: z.int(),
  /** Increases with each new primary. */
  epoch: z.int(),
  /** The primary's member id. It is null before the first primary. */
  primary: z.string().nullable(),
  /**
   * While `promoting`, the primary does not accept writes yet. Once `released`, it has stopped, and the standby may
   * take over at once.
   */
  state: z.enum(['promoting', 'active', 'released']),
  /** The primary increments this to renew the lease when no acknowledgement has renewed it recently. */
  renewals: z.int(),
  /**
   * The only replica that has every acknowledged write, and so may be promoted. `life` is its server's run id, since a
   * restart may lose received writes. If it is null, no replica may be promoted, and any replica may acknowledge
   * writes.
   */
  standby: z.object({ id: z.string(), life: z.string() }).nullable(),
  /** The target of a requested switchover. */
  wanted: z.string().nullable(),
  /**
   * The id of the database that the data belongs to. Each new database gets a new one. It is null in a lease from an
   * older release.
   */
  history: z.string().nullable().default(null),
  /**
   * The primary accepts writes without semi-synchronous acknowledgement, because no replica is available and the app's
   * settings allow it.
   */
  alone: z.boolean().default(false),
  /**
   * The controller is about to stop the other members for a change to a single server. A replicating primary then commits alone,
   * because its writes would wait for them until its own restart.
   */
  becomesSingle: z.boolean().default(false),
  /**
   * A lower bound for the acknowledged writes: a GTID, or `UUID:SEQNO` on Galera. It is null until a primary records
   * it.
   */
  position: z.string().nullable().default(null),
  /** The active topology, or null if none was recorded. See `topologyOf`. */
  topology: z.enum(['replication', 'galera']).nullable().default(null),
  /** Why the members cannot choose a primary, and what to do. While it is set, `wanted` is the operator's choice of the data. */
  blocked: z.string().nullable().default(null),
  /** A replica has acknowledged writes that the primary lacks, so only the operator may choose the next primary. */
  disputed: z.boolean().default(false),
  /** On replication, the branches of the most recent elections in this history. */
  branches: z
    .array(z.object({ after: z.int(), marker: z.int() }))
    .readonly()
    .default([]),
  timeouts: z
    .object({ base: z.number(), current: z.number(), failovers: z.int(), write: z.number().optional() })
    .nullable()
    .default(null),
  /** The last unplanned change of the primary, with the new one's time in ms since the epoch. It is only reported, and decides nothing. */
  failover: z.object({ from: z.string(), at: z.number() }).nullable().catch(null),
  /** The standby's apply lag, in seconds. */
  lag: z.number().default(0),
  /** What the last requested switchover is waiting for, or why it was abandoned. */
  obstacle: z.string().nullable().default(null),
  /**
   * The command of `migrations.run` is running, and might not survive the loss of its connection. Planned changes wait for it. The
   * controller writes this, because the server cannot tell the command from the other users of the migrator's account.
   */
  migrating: z.boolean().default(false),
  /** On Galera: `idle` when nothing is being written beyond `position`, and `final` when the writer has stopped there cleanly. */
  activity: z.enum(['busy', 'idle', 'final']).default('busy'),
  /**
   * On Galera, whether the other members accept writes too. The primary sets `all` before they may, and `closing` to make them
   * stop. It sets `one` only when it has all of their writes on its own disk.
   */
  writers: z.enum(['one', 'all', 'closing']).default('one'),
  /**
   * On Galera, the members whose volumes may have the only copy of an acknowledged write, each with a position that it is known to
   * have flushed. A volume that is behind that position was replaced by an older one, and is not merely lagging. A member is listed
   * before its first write, and a single writer stays listed until its successor has all of its writes on disk.
   */
  flushed: z.record(z.string(), z.string()).default({}),
  /** All members, while some agents were started with fewer. The controller writes it. See added-members.ts. */
  members: z.array(memberSchema).readonly().nullable().default(null),
  /** The number of the last restore from a backup. When it changes, all members restart from the primary's restored data. */
  restore: z.int().default(0),
  /**
   * Whether the servers have the same data. It is null until a primary has begun to compare them. A record of another release
   * that cannot be read must not make the whole lease count as lost.
   */
  comparison: comparisonRecordSchema.nullable().catch(null),
  /** The last request of `holdfast database verify`. */
  verify: verifyRequestSchema.nullable().catch(null),
});

export type DatabaseLease = Readonly<z.infer<typeof leaseSchema>>;

/** Only the restore of a lost lease sets `version`. Otherwise the store increments it. */
export type LeaseChange = Partial<DatabaseLease>;

/** A corrupt lease proves nothing, so it counts as a lost one. */
export function parseLease(text: string): DatabaseLease {
  return orUndefined(() => leaseSchema.parse(JSON.parse(text))) ?? NO_LEASE;
}

/** The blank lease, before any was written. */
export const NO_LEASE: DatabaseLease = leaseSchema.parse({
  version: 0,
  epoch: 0,
  primary: null,
  state: 'released',
  renewals: 0,
  standby: null,
  wanted: null,
});

/** Returns the change that makes a member the primary. */
export function claimOf(primary: string, epoch: number): LeaseChange {
  const cleared = {
    standby: null,
    wanted: null,
    becomesSingle: false,
    blocked: null,
    disputed: false,
    lag: 0,
    obstacle: null,
    activity: 'busy',
  } as const;
  return { primary, epoch, state: 'promoting', ...cleared };
}

/** Returns the change that records a failover, unless the primary has stepped down for a switchover. */
export function failoverOf({ primary, state, wanted }: DatabaseLease, now: number): LeaseChange {
  const isPlanned = state === 'released' && wanted !== null;
  return primary === null || isPlanned ? {} : { failover: { from: primary, at: now } };
}

/** How long a failover is reported, in ms. It outlasts the replacement of a controller that was lost with the primary. */
const FAILOVER_REPORTED_FOR = 180_000;

/** The fields of an application's status that come from the lease. One that does not apply is left out. */
interface FailoverStatus {
  /** Writes wait for no replica. */
  readonly commitsAlone?: true;
  /** The primary that has failed a short time ago. */
  readonly failedOverFrom?: string;
  /** When it failed, which distinguishes this failover from the previous one. */
  readonly failedOverAt?: number;
}

export function failoverStatus(lease: DatabaseLease | undefined, now: number): FailoverStatus {
  const { from, at = -Infinity } = lease?.failover ?? {};
  const isRecent = from !== undefined && Math.abs(now - at) < FAILOVER_REPORTED_FOR;
  return {
    ...(isRecent && { failedOverFrom: from, failedOverAt: at }),
    ...(lease?.alone === true && { commitsAlone: true }),
  };
}

/**
 * Returns whether the members wait for the operator to choose whose data counts. They read `wanted` as that choice, even if it
 * names an empty server, so Holdfast must not request a switchover by itself then.
 */
export function awaitsChoice({ primary, blocked }: DatabaseLease): boolean {
  return primary === null || blocked !== null;
}

/** Returns whether the primary is about to begin a new history and has not accepted a write in it yet. */
export function isOpening({ state, position, alone }: DatabaseLease): boolean {
  return state === 'promoting' && position === null && alone;
}

/**
 * Returns the active topology, or null before the first primary. Older releases did not record it, and wrote a position
 * only on Galera.
 */
export function topologyOf({ topology, primary, position }: DatabaseLease): SeveralServers | null {
  if (topology !== null) return topology;
  if (position !== null) return 'galera';
  return primary === null ? null : 'replication';
}

/** The topology that a member runs, and the last restore that it has followed. All members restart when either changes. */
export interface Generation {
  readonly topology: SeveralServers;
  readonly restore: number;
}

export function isOfGeneration(lease: DatabaseLease, { topology, restore }: Generation): boolean {
  return (topologyOf(lease) ?? topology) === topology && lease.restore === restore;
}

/** Returns whether the difference between two leases is a sign of life from the primary. */
export function showsLife(before: DatabaseLease, after: DatabaseLease): boolean {
  const signs = ['primary', 'epoch', 'renewals', 'state', 'standby', 'position', 'timeouts'] as const;
  return signs.some((field) => !isDeepStrictEqual(before[field], after[field]));
}

/** Returns whether the server with this run id is the standby. */
export function isStandby({ standby }: DatabaseLease, runId: string): boolean {
  return standby?.life === runId;
}

/**
 * Returns the member that `id` replicates from. The standby follows the primary and all others follow the standby, so
 * only the standby acknowledges writes.
 */
export function upstreamOf({ primary, standby }: DatabaseLease, id: string): string | null {
  return standby === null || standby.id === id ? primary : standby.id;
}
