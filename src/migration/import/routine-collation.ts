/**
 * The parameters and variables of a routine take the database's default collation, and cannot be compared with a column that has
 * another one of the same character set. Most dumps do not name that default, so it is inferred from their tables.
 */
import type { ByteSession } from './byte-session.ts';
import { literal } from './byte-string.ts';
import { installObjects, readObjects, setting } from './stored-objects.ts';

/** Changes only a schema that has routines, triggers or events. */
export async function adoptTableCollation(
  session: ByteSession,
  schema: string,
  { hasEvents, note }: { readonly hasEvents: boolean; readonly note: (text: string) => void },
): Promise<void> {
  const [, ...objects] = await readObjects(session, schema);
  if (!hasEvents && objects.every(({ type }) => type === 'VIEW')) return;
  // A binary collation can be compared with any other.
  const [{ name, current } = {}] = await session.rows(
    `SELECT TABLE_COLLATION AS name, @@collation_database AS current FROM information_schema.TABLES
     WHERE TABLE_SCHEMA = ${literal(schema)} AND SUBSTRING_INDEX(TABLE_COLLATION, '_', 1) = @@character_set_database
     AND TABLE_COLLATION NOT LIKE '%bin' AND TABLE_NAME NOT LIKE 'holdfast%'
     GROUP BY 1 ORDER BY COUNT(*) DESC, TABLE_COLLATION <> @@collation_database, 1 LIMIT 1`,
  );
  if (typeof name !== 'string' || name === current) return;
  await installObjects(session, schema, [setting(`ALTER DATABASE COLLATE ${name}`), ...objects]);
  note(
    `The dump names no default collation, so the database and its routines took that of its tables, ${name}.`,
  );
}
