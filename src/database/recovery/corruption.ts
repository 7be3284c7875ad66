/** Finds out whether a member's data is corrupt, so that the member is re-cloned and never promoted. */
import { quotedName } from '../accounts.ts';
import type { ServerSession } from '../replication/server-session.ts';
import { NOT_SHARED } from '../server/prepare-server.ts';
import { errorNumber } from '../server-error.ts';

/** A start that fails for one of these reasons says nothing against the data. They are the sentences of `diagnose`. */
const ENVIRONMENT = /is full|is at work on|not enough memory|may not read|port is taken|SIGKILL|SIGTERM/;

/** Whether a server that ended like this before it had started may have corrupt data. Pure. */
export function blamesData(exit: string): boolean {
  return !ENVIRONMENT.test(exit);
}

/** What InnoDB logs when it reads a page that fails its checksum. Pure. */
export function corruptionIn(log: string): string | undefined {
  return /^[\d :-]+\[ERROR\] (InnoDB: (?:Database page corruption|Failed to read page|File .* is corrupted).*)/m.exec(
    log,
  )?.[1];
}

/** MariaDB's errors for a table whose files are missing or unreadable. */
const BROKEN_TABLE = new Set([1030, 1033, 1034, 1712, 1877, 1932]);
/** A start reads tables for this long. The rest is only opened, and corruption there shows when a query reads the page; ms. */
const SCAN_BUDGET = 1_000;
const LEAST_SCAN = 10;

/** Reads the InnoDB tables. Others are left alone, since opening a MEMORY table writes to the binary log. */
export async function brokenTable(session: ServerSession, clock: () => number): Promise<string | undefined> {
  // A Galera server that is still joining refuses queries otherwise.
  await session.run(NOT_SHARED);
  const tables = await session.rows(
    `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name FROM information_schema.TABLES
     WHERE TABLE_TYPE <> 'VIEW' AND IFNULL(ENGINE, 'InnoDB') = 'InnoDB'
       AND TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema', 'sys') ORDER BY 1, 2`,
  );
  const end = clock() + SCAN_BUDGET;
  for (const { db, name } of tables) {
    const table = `${quotedName(String(db))}.${quotedName(String(name))}`;
    const seconds = Math.max(LEAST_SCAN, end - clock()) / 1_000;
    try {
      await session.run(
        `SET STATEMENT max_statement_time = ${seconds.toFixed(3)} FOR SELECT COUNT(*) FROM ${table} USE INDEX ()`,
      );
    } catch (error) {
      if (BROKEN_TABLE.has(errorNumber(error) ?? 0)) return `the table ${table} cannot be read`;
    }
  }
  return undefined;
}
