/** Decides when the log alone no longer leads to the primary's values, and when the base backup that ends this begins. Pure. */
import type { Base, EntryHeader } from '../archive/format.ts';

/** All values are in ms. */
const TIMING = {
  /** A burst of schema changes is over after this pause. */
  quiet: 1_000,
  /** A base backup waits this long at most for a burst or for migrations to end. */
  patience: 60_000,
  /** For this long after a dependent statement, another server may still have values of its own. */
  alignment: 24 * 3_600_000,
  hour: 3_600_000,
} as const;
/** After this many base backups within an hour, the next waits a second for each megabyte, so that the store does not fill up. */
const FREE_BASES = 3;
const BYTES_PER_MS = 1_000;

type Totals = EntryHeader['totals'];

/** Returns whether the newest base backup is older than a transaction whose replay may give another result. */
export function isSuspect(totals: Totals, lastBase: Base | undefined): boolean {
  return (totals?.suspect ?? 0) > (lastBase?.entry ?? 0);
}

/** Returns the last dependent statement, if a restore of the present would have to replay it. */
export function uncovered(totals: Totals, lastBase: Base | undefined): NonNullable<Totals>['dependent'] {
  const { dependent } = totals ?? {};
  return dependent !== undefined && dependent.entry > (lastBase?.entry ?? 0) ? dependent : undefined;
}

/** A new primary may have computed other values than the one that the base backup is from. Its own are what counts now. */
export function followsFailover(
  totals: Totals,
  { server }: Base,
  primary: string | undefined,
  now: number,
): boolean {
  const isRecent = now - (totals?.dependent?.time ?? -Infinity) < TIMING.alignment;
  return isRecent && server !== undefined && primary !== undefined && primary !== server;
}

export interface OwedFacts {
  readonly now: number;
  readonly owedSince: number;
  readonly schemaChangedAt: number;
  /** A base backup and a schema change block each other, and on Galera the schema change aborts it. */
  readonly isMigrating: boolean;
  readonly bases: readonly Pick<Base, 'time' | 'bytes'>[];
}

export function mayBegin({ now, owedSince, schemaChangedAt, isMigrating, bases }: OwedFacts): boolean {
  const recent = bases.filter(({ time }) => now - time < TIMING.hour);
  const last = recent.at(-1);
  if (last !== undefined && recent.length >= FREE_BASES && now - last.time < last.bytes / BYTES_PER_MS)
    return false;
  return now - owedSince >= TIMING.patience || (!isMigrating && now - schemaChangedAt >= TIMING.quiet);
}
