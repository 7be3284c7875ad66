/**
 * Filters out schema drift that is expected: objects that belong to other applications, the session settings and
 * definer of objects that another tool created, and partitions that the database rotates by itself.
 */

import type { Connection } from 'mysql2/promise';
import type { Schema } from './fingerprint.ts';
import type { Journal } from '../journal/journal.ts';
import { withoutRolledPartitions } from './rotated-partitions.ts';
import type { ObjectDifference } from './schema-difference.ts';
import type { Drift } from '../shadow/prediction.ts';
import { readForeignObjects } from '../adopt/foreign-objects.ts';
import { withoutDefiner } from '../adopt/schema-match.ts';

export interface ExpectedDrift {
  /** The objects that belong to other applications. */
  readonly others: ReadonlySet<string>;
  /** The versions that were recorded as applied without being run. */
  readonly counted: { has(version: string): boolean };
  readonly live: Schema;
}

export async function readExpectedDrift(
  { connection, database, journal }: { connection: Connection; database: string; journal: Journal },
  live: Schema,
): Promise<ExpectedDrift> {
  return { others: await readForeignObjects(connection, database), counted: await journal.counted(), live };
}

/** Returns the drift that remains. Pure. */
export function unexpectedDrift(
  drift: readonly Drift[],
  { others, counted, live }: ExpectedDrift,
): ObjectDifference[] {
  const expected = drift.map(({ object, expected = '' }) => [object, expected] as const);
  const withoutRolled = withoutRolledPartitions(live, expected);
  return drift.flatMap(({ by, ...difference }) => {
    const { object, expected, found } = difference;
    if (expected === undefined) return others.has(object) ? [] : [difference];
    if (found === undefined) return [difference];
    const isCounted = by !== undefined && counted.has(by);
    const lasting = (text: string): string => withoutRolled(isCounted ? withoutDefiner(text) : text);
    return lasting(expected) === lasting(found) ? [] : [difference];
  });
}
