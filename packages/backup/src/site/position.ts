/** A replica site's position in the archive, and whether an entry continues it. Pure. */
import * as z from 'zod';
import { parseJson } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import { sequenceOf } from '@holdfast/mariadb-ha/backup';
import { pointSchema, type Base, type Point } from '../archive/format.ts';
import type { Entry } from '../archive/archive.ts';
import { endOf } from '../archive/history.ts';
import { uncovered } from '../archiver/owed-base.ts';

/** `entry` is the last one that is applied completely. `sequence` may be within the next. */
const positionSchema = pointSchema.extend({
  digest: z.string(),
  time: z.number(),
  writes: z.int(),
  migrations: z.int().optional(),
});
export type Position = z.infer<typeof positionSchema>;

/**
 * Returns a replica's position after it has applied `entry`.
 * @param sequence the last transaction that was applied, if that is not the entry's last
 */
export function positionAt(entry: Entry, sequence = Infinity): Position {
  const whole = {
    ...endOf(entry),
    digest: entry.digest,
    time: entry.time,
    writes: entry.totals?.writes ?? 0,
    migrations: entry.totals?.migrations ?? 0,
  };
  return sequence >= whole.sequence
    ? whole
    : { ...whole, entry: entry.number - 1, digest: entry.previous, sequence };
}

export function parsePosition(text: string | undefined): Position | undefined {
  return positionSchema.safeParse(parseJson(text)).data;
}

/** Identifies the content of the migrations' journal, which only a migration or a restore changes. */
export function journalAt(position: Position | undefined): string {
  return `${position?.segment} ${position?.migrations}`;
}

export function isAt(position: Point | undefined, { segment, sequence }: Point): boolean {
  return position?.segment === segment && position.sequence === sequence;
}

/** Returns why only a later base backup leads past this entry, or undefined if it can be applied. */
export function obstacleIn(entry: Entry, position: Position): string | undefined {
  const { number, previous, segment, totals: { dependent } = {} } = entry;
  if (previous !== position.digest) return `entry ${number} does not follow what this site has`;
  if (segment !== position.segment) return obstacleAtStart(entry, position);
  return dependent?.entry === number
    ? `a schema change has computed values in the table ${printable(dependent.table)}`
    : undefined;
}

function obstacleAtStart({ from, gap, site }: Entry, position: Position): string | undefined {
  if (from === undefined) return `the archive has a gap: ${gap}`;
  return site?.continues === true && isAt(position, from)
    ? undefined
    : 'the primary site has gone back to earlier data';
}

/**
 * Returns whether one of the base backups leads to exactly the data at an entry.
 * @param after the entry that it must not need
 */
export function hasExactBase(bases: readonly Base[], entry: Entry, after: number): boolean {
  return bases.some(
    (base) =>
      base.segment === entry.segment &&
      base.entry >= after &&
      sequenceOf(base.gtid) <= endOf(entry).sequence &&
      uncovered(entry.totals, base) === undefined,
  );
}
