/**
 * Which server of a replicated database may take writes, and which one may follow it. Kept by a store that compares before it
 * writes and knows no time; how long nothing has changed each member measures by its own clock. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { SeveralServers } from '../../app/several-servers.ts';
import type { Timeouts } from './timeouts.ts';

/** Where the writes of an elected primary begin: see branches.ts. */
export interface Branch {
  /** The sequence number of the last transaction before them. */
  readonly after: number;
  readonly marker: number;
}

export interface Lease {
  /** Counted by the store. */
  readonly version: number;
  /** Rises with each primary. */
  readonly epoch: number;
  /** A member's id; null before the first. */
  readonly primary: string | null;
  /**
   * `promoting`: the primary does not take writes yet. `released`: it takes none any more, and the standby may follow at once.
   */
  readonly state: 'promoting' | 'active' | 'released';
  /** Counted up by a primary that no other member has acknowledged anything lately. */
  readonly renewals: number;
  /**
   * The only member that has every acknowledged write, and so may be promoted; `life` is the start of its server, since a later
   * one may have lost some. Null: nobody may, and the primary takes writes when any other member has them.
   */
  readonly standby: { readonly id: string; readonly life: string } | null;
  /** Which member is to become the primary, if that was asked for. */
  readonly wanted: string | null;
  /** Of what the data is a copy: each database that begins has another one. Null: of an earlier version, which did not tell. */
  readonly history: string | null;
  /** No replica acknowledges, and writes are made at the primary alone, as the file wants. */
  readonly alone: boolean;
  /** How far the acknowledged writes go at least: a GTID, or `UUID:SEQNO` on Galera. Null: no primary has recorded it yet. */
  readonly position: string | null;
  /** How the servers copy each other now; null: nobody has said it, see `topologyOf`. */
  readonly topology: SeveralServers | null;
  /** Why the members cannot choose a primary, and what to do. While it is set, `wanted` is the operator's choice of the data. */
  readonly blocked: string | null;
  /** A replica has acknowledged writes that the primary lacks, so only the operator may choose the next one. */
  readonly disputed: boolean;
  /** Of the last elections in this history, on replication. */
  readonly branches: readonly Branch[];
  readonly timeouts: Timeouts | null;
  /** By how many seconds the standby is behind with applying what it has received. */
  readonly lag: number;
  /** What the last requested switchover waits for, or why it was given up. */
  readonly obstacle: string | null;
  /** On Galera: `idle` when nothing is being written beyond `position`, and `final` when the writer has stopped there cleanly. */
  readonly activity: 'busy' | 'idle' | 'final';
}

/** As stores keep it. */
const leaseSchema: z.ZodType<Lease> = z.object({
  version: z.int(),
  epoch: z.int(),
  primary: z.string().nullable(),
  state: z.enum(['promoting', 'active', 'released']),
  renewals: z.int(),
  standby: z.object({ id: z.string(), life: z.string() }).nullable(),
  wanted: z.string().nullable(),
  history: z.string().nullable().default(null),
  alone: z.boolean().default(false),
  position: z.string().nullable().default(null),
  topology: z.enum(['replication', 'galera']).nullable().default(null),
  blocked: z.string().nullable().default(null),
  disputed: z.boolean().default(false),
  timeouts: z.object({ base: z.number(), current: z.number(), failovers: z.int() }).nullable().default(null),
  branches: z.array(z.object({ after: z.int(), marker: z.int() })).default([]),
  lag: z.number().default(0),
  obstacle: z.string().nullable().default(null),
  activity: z.enum(['busy', 'idle', 'final']).default('busy'),
});

/** Only the restore of a lost lease names a version. Otherwise the store counts it up. */
export type LeaseChange = Partial<Lease>;

/** A corrupt lease proves nothing, so it counts as a lost one. */
export function parseLease(text: string): Lease {
  try {
    return leaseSchema.parse(JSON.parse(text));
  } catch {
    return NO_LEASE;
  }
}

/** Before there was any. */
export const NO_LEASE: Lease = {
  version: 0,
  epoch: 0,
  primary: null,
  state: 'released',
  renewals: 0,
  standby: null,
  wanted: null,
  history: null,
  alone: false,
  position: null,
  topology: null,
  blocked: null,
  disputed: false,
  branches: [],
  timeouts: null,
  lag: 0,
  obstacle: null,
  activity: 'busy',
};

/** The change by which a member becomes the primary. */
export function claimOf(primary: string, epoch: number): LeaseChange {
  const cleared = {
    standby: null,
    wanted: null,
    blocked: null,
    disputed: false,
    lag: 0,
    obstacle: null,
    activity: 'busy',
  } as const;
  return { primary, epoch, state: 'promoting', ...cleared };
}

/** Whether the primary is about to begin a new history, and has not taken a write in it yet. */
export function isOpening({ state, position, alone }: Lease): boolean {
  return state === 'promoting' && position === null && alone;
}

/** How the servers copy each other; null before the first primary. Earlier versions did not tell: then a position says it. */
export function topologyOf({ topology, primary, position }: Lease): SeveralServers | null {
  if (topology !== null) return topology;
  if (position !== null) return 'galera';
  return primary === null ? null : 'replication';
}

/** Whether anything happened between the two that shows that the primary is at work. */
export function showsLife(before: Lease, after: Lease): boolean {
  return !isDeepStrictEqual(signsOfLife(before), signsOfLife(after));
}

function signsOfLife({ primary, epoch, renewals, state, standby, position, timeouts }: Lease): unknown[] {
  return [primary, epoch, renewals, state, standby, position, timeouts];
}

/** Whether the server with this run id is the standby. */
export function isStandby({ standby }: Lease, life: string): boolean {
  return standby?.life === life;
}

/** Where a member gets its writes from: the standby from the primary, everybody else from the standby, which alone acknowledges. */
export function upstreamOf({ primary, standby }: Lease, id: string): string | null {
  return standby === null || standby.id === id ? primary : standby.id;
}
