/** What an import checks before it loads a dump, and before it lets the loaded tables replace the database. */
import type { RowDataPacket } from 'mysql2/promise';
import type { SeveralServers } from '@holdfast/mariadb/options';
import {
  describeProblem,
  itemTable,
  ledgerTables,
  tableProblems,
  tablesIn,
  tablesQuery,
} from '@holdfast/mariadb/tables';
import type { DatabaseTarget } from '../connection/connect.ts';
import type { ByteSession } from './byte-session.ts';
import { toText } from './byte-string.ts';
import { DumpProblem } from './dump-problem.ts';
import { PLAN_TABLE } from './interrupted-import.ts';
import { objectNames, tableNames } from './stored-objects.ts';
import { LEASE_TABLES } from './translator.ts';

/** Returns the names of what the current database contains. The tables of a ledger without entries do not count. */
export async function contentOf(session: ByteSession, database: string): Promise<string[]> {
  const tables = await tableNames(session, database);
  const hasEntries =
    tables.includes(itemTable) && (await session.rows(`SELECT 1 FROM ${itemTable} LIMIT 1`)).length > 0;
  const own = [...LEASE_TABLES, ...(hasEntries ? [] : ledgerTables)];
  const objects = (await objectNames(session, database)).map(({ name }) => name);
  return [...tables.filter((name) => !own.includes(name)), ...objects].map(toText);
}

/** @throws DumpProblem if the dump had no tables, or only a part of a ledger */
export function requireWholeDump(tables: readonly string[]): void {
  if (tables.every((name) => name === PLAN_TABLE || LEASE_TABLES.includes(name)))
    throw new DumpProblem('the file creates no table. Check that it is a complete SQL dump');
  const ledger = ledgerTables.filter((name) => !LEASE_TABLES.includes(name));
  const missing = ledger.filter((name) => !tables.includes(name));
  if (missing.length > 0 && missing.length < ledger.length)
    throw new DumpProblem(
      `the dump has a ledger without ${missing.join(', ')}. Dump all of its tables, or none`,
    );
}

/**
 * Returns the warnings about tables that are unsafe on several servers.
 * @throws DumpProblem for those that the topology rejects
 */
export async function tableWarnings(
  { connection, database }: Pick<DatabaseTarget, 'connection' | 'database'>,
  topology: SeveralServers,
  allowsNoKey: boolean,
): Promise<string[]> {
  const [rows] = await connection.query<RowDataPacket[]>(tablesQuery(database));
  const problems = tablesIn(rows).flatMap((table) => tableProblems(table, topology));
  const refused = problems.filter(
    ({ isRefused, rule }) => isRefused && !(allowsNoKey && rule === 'no-primary-key'),
  );
  if (refused.length === 0) return problems.map((problem) => `Warning: ${describeProblem(problem)}`);
  throw new DumpProblem(
    [
      `the topology ${topology} rejects some tables. Fix them and dump again` +
        (refused.some(({ rule }) => rule === 'no-primary-key')
          ? ', or accept missing keys with --allow-no-primary-key:'
          : ':'),
      ...refused.map(describeProblem),
    ].join('\n  '),
  );
}
