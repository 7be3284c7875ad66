/**
 * Prevents a statement from altering a large table in a way that blocks the application, unless its file allows that.
 *
 * Outside Galera, the risk is a table copy, which blocks writes to the table. Setting `alter_algorithm` forbids the
 * copy, so the server refuses the statement before it does anything. From MariaDB 11.2 on, most copies can be made online.
 * Such a server is first asked for LOCK=NONE, which it also refuses before it does anything. It is then asked for
 * ALGORITHM=INPLACE in the statement, because it may ignore the setting.
 *
 * On Galera, DDL runs on all nodes in total order, and blocks every write in the cluster unless it is instant. The
 * setting must not be used there: the other nodes lack it, would run what this node refuses, and would end up with a
 * different schema. The shadow determines what is instant instead.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { errorNumber, isFatal } from '@holdfast/mariadb';
import { compareSeries } from '@holdfast/mariadb/installation';
import {
  asAlterTable,
  asksForLock,
  partitionWork,
  withOption,
  withoutLock,
} from '../lint/locking/alter-options.ts';
import { alteredTable, chosenAlgorithm, optimisesTable } from '../sql/altered-table.ts';
import { reasonOf } from '../connection/connect.ts';
import type { SchemaExpectation } from '../journal/journal-writing.ts';
import type { LintRule } from '../lint/rules.ts';
import type { Statement } from '../files/migration-set.ts';
import { stopsCluster } from '../shadow/live-settings.ts';
import {
  hasLarge,
  megabyte,
  readTableSizes,
  secondsToWrite,
  type TableSizes,
} from '../schema/table-sizes.ts';

const notSupported = new Set([1845, 1846]);

export interface LargeTables {
  /** The table sizes before the run. */
  readonly sizes: TableSizes;
  /** A table with more bytes than this is large. */
  readonly fromBytes: number;
}

export interface CopyGuardContext {
  readonly connection: Connection;
  readonly database: string;
  readonly large: LargeTables;
}

export interface GuardedStatement {
  readonly statement: Statement;
  /** The shadow's prediction for the statement. */
  readonly expected?: SchemaExpectation;
}

/** Thrown instead of running a statement that would block the application. Nothing has been changed. */
class AlterationRefused extends Error {
  readonly errno = 1846;
}

/**
 * Sends the statement.
 * @throws the server's error, or an error that says why it would block the application
 */
export async function sendGuarded(
  context: CopyGuardContext,
  sendText: (sql: string) => Promise<unknown>,
  { statement, expected }: GuardedStatement,
): Promise<unknown> {
  const send = (): Promise<unknown> => sendText(statement.sql);
  const table = hasLarge(context.large.sizes, context.large.fromBytes)
    ? await largeTable(context, alteredTable(statement.sql))
    : undefined;
  if (table === undefined) return send();
  if (await stopsCluster(context.connection)) {
    requireInstant(table, { statement, ...(expected ? { expected } : {}) });
    return send();
  }
  if (isAllowed(statement, 'copies-table') || optimisesTable(statement.sql)) return send();
  return sendUnlessBlocking(context.connection, sendText, statement.sql, table);
}

async function sendUnlessBlocking(
  connection: Connection,
  sendText: (sql: string) => Promise<unknown>,
  sql: string,
  table: LargeTable,
): Promise<unknown> {
  const isOnline = await copiesOnline(connection);
  const alter = asAlterTable(sql);
  if (isOnline && partitionWork(alter) === undefined) return sendOnline(sendText, alter, table);
  if (isOnline && partitionWork(alter) === 'copies')
    throw new AlterationRefused(copyText(table, 'its rows move between partitions'));
  const chosen = chosenAlgorithm(sql);
  if (chosen === 'COPY' || chosen === 'DEFAULT')
    throw new AlterationRefused(copyText(table, `it asks for ALGORITHM=${chosen}`));
  return sendWithoutCopy(connection, () => sendText(sql), table);
}

async function copiesOnline(connection: Connection): Promise<boolean> {
  const [[row]] = await connection.query<RowDataPacket[]>('SELECT @@version AS version');
  return compareSeries(String(row?.['version']), '11.2') >= 0;
}

/** What needs a lock but no copy, such as a FULLTEXT index, runs as it does on an older server. */
function attemptsFor(sql: string): string[] {
  const chosen = chosenAlgorithm(sql);
  return [
    ...(asksForLock(sql) ? [] : [withoutLock(sql)]),
    ...(chosen === 'COPY' || chosen === 'DEFAULT' ? [] : [withOption(sql, 'ALGORITHM', chosen ?? 'INPLACE')]),
  ];
}

async function sendOnline(
  send: (sql: string) => Promise<unknown>,
  sql: string,
  table: LargeTable,
): Promise<unknown> {
  let cause: unknown;
  for (const attempt of attemptsFor(sql))
    try {
      return await send(attempt);
    } catch (error) {
      if (!notSupported.has(errorNumber(error) ?? 0)) throw error;
      cause ??= error;
    }
  throw new AlterationRefused(copyText(table, asksForLock(sql) ? 'it asks for a lock' : reasonOf(cause)), {
    cause,
  });
}

async function sendWithoutCopy(
  connection: Connection,
  send: () => Promise<unknown>,
  table: LargeTable,
): Promise<unknown> {
  const [[before]] = await connection.query<RowDataPacket[]>('SELECT @@SESSION.alter_algorithm AS way');
  await connection.query("SET SESSION alter_algorithm = 'INPLACE'");
  const restore = async (): Promise<void> => {
    await connection.query('SET SESSION alter_algorithm = ?', [String(before?.['way'])]);
  };
  try {
    const result = await send();
    await restore();
    return result;
  } catch (error) {
    if (isFatal(error)) throw error;
    await restore();
    if (!notSupported.has(errorNumber(error) ?? 0)) throw error;
    throw new AlterationRefused(copyText(table, reasonOf(error)), { cause: error });
  }
}

function requireInstant(table: LargeTable, { statement, expected }: GuardedStatement): void {
  if (isAllowed(statement, 'stalls-cluster') || expected?.isInstant === true) return;
  const isUnknown = expected?.isInstant === undefined && !optimisesTable(statement.sql);
  const what = isUnknown ? 'may block (this is unknown without a shadow database)' : 'would block';
  throw new AlterationRefused(
    `every write of the cluster ${what} for roughly ${secondsToWrite(table.bytes)} s, to other tables too, ` +
      `while this one is altered on all nodes: ${describe(table)}. ${wayOut('stalls-cluster')}`,
  );
}

interface LargeTable {
  readonly name: string;
  readonly rows: number;
  readonly bytes: number;
}

/** Returns the table if it is large. The size is read again, because the table may have been renamed in this run. */
async function largeTable(
  { connection, database, large }: CopyGuardContext,
  name: string | undefined,
): Promise<LargeTable | undefined> {
  if (name === undefined) return undefined;
  const size = (await readTableSizes(connection, database, name)).values().next().value;
  return size !== undefined && size.bytes > large.fromBytes ? { name, ...size } : undefined;
}

function isAllowed({ allowances }: Statement, rule: LintRule): boolean {
  return allowances.some((allowance) => allowance.rule === rule);
}

function copyText(table: LargeTable, reason: string): string {
  return `${table.name} would be copied, ${describe(table)}, and writes to it would block meanwhile (${reason}). ${wayOut('copies-table')}`;
}

function describe({ rows, bytes }: LargeTable): string {
  return `about ${rows} rows, ${Math.ceil(bytes / megabyte)} MB`;
}

function wayOut(rule: LintRule): string {
  return `Add a column and fill it with a backfill instead, or allow it above the statement: -- holdfast: allow ${rule} REASON`;
}
