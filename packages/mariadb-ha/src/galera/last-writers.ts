/** Reads and updates the lease's record of the volumes that a bootstrap after a crash of all servers relies on. Pure. */
import type { DatabaseLease } from '../cluster/lease.ts';

/** A member, and a position that survives a crash of its server, if it has reported one. */
type Flushed = readonly [id: string, position: string | null | undefined];

/**
 * Returns the members whose volumes may have the only copy of an acknowledged write, each with a position that it had on its disk.
 * A primary that is still being promoted is not among them: it has taken no write, and may lack some of its predecessor's.
 * @returns undefined if the lease does not say who they are
 */
export function lastWriters({
  primary,
  state,
  position,
  flushed,
}: DatabaseLease): DatabaseLease['flushed'] | undefined {
  if (position === null) return undefined;
  const isRecorded = Object.keys(flushed).length > 0;
  if (isRecorded && (primary === null || state === 'promoting')) return flushed;
  // A single writer of an earlier release records only the lease's position.
  return primary === null ? undefined : { [primary]: position, ...flushed };
}

/**
 * Returns the lease's next `flushed`. A single writer replaces its predecessor. Among several, one that reports nothing keeps its last
 * position, because its volume may still hold writes that no other has.
 * @param primary it must have every acknowledged write of earlier primaries on its disk
 */
export function flushedPositions(
  { writers, flushed }: DatabaseLease,
  primary: Flushed,
  others: readonly Flushed[] = [],
): DatabaseLease['flushed'] {
  const all = writers === 'one' ? [primary] : [...Object.entries(flushed), ...others, primary];
  return Object.fromEntries(
    all.flatMap(([id, position]) => (typeof position === 'string' ? [[id, position]] : [])),
  );
}
