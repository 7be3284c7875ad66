/**
 * Lets a replica tell by itself whether a schema change may have given it values of its own. The primary finds that out only by
 * comparing, and may fail before it has. The statement is not known here, so the evidence is what it has left in the table's definition.
 */
import { hexText } from '../accounts.ts';
import { qualifiedName, type TableName } from '../compare/compared-table.ts';
import type { Queryable } from '../compare/read-objects.ts';
import { whyServerDependent, type Circumstances } from '../compare/server-dependent.ts';

/** Galera applies a schema change on all servers at once, so it may not have finished here. */
const APPLYING = `SELECT INFO AS statement FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND INFO LIKE '%ALTER%'`;

export async function isApplyingDependentChange(session: Queryable): Promise<boolean> {
  const running = await session.rows(APPLYING);
  return running.some(
    ({ statement }) => whyServerDependent(String(statement), { isGalera: true }) !== undefined,
  );
}

/** Returns whether the table has rows, and a column whose default each server would compute differently. */
export async function mayHaveOwnValues(
  session: Queryable,
  table: TableName,
  circumstances: Circumstances,
): Promise<boolean> {
  const columns = await session.rows(
    `SELECT COLUMN_TYPE AS type, COLUMN_DEFAULT AS value FROM information_schema.COLUMNS
     WHERE TABLE_SCHEMA = ${hexText(table.schema)} AND TABLE_NAME = ${hexText(table.name)} AND COLUMN_DEFAULT IS NOT NULL`,
  );
  const isDependent = columns.some(
    ({ type, value }) =>
      whyServerDependent(`ALTER TABLE t ADD c ${String(type)} DEFAULT ${String(value)}`, circumstances) !==
      undefined,
  );
  return isDependent && (await session.rows(`SELECT 1 FROM ${qualifiedName(table)} LIMIT 1`)).length > 0;
}
