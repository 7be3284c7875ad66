/** Detects corrupt data, so that the member is re-cloned and never promoted. */
import { errorNumber, type ServerSession } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { WSREP_OFF } from '../server/prepare-server.ts';

/** These phrases from `diagnose` blame the environment and not the data. */
const ENVIRONMENT =
  /is full|is using the same data|not enough memory|may not read|port is taken|SIGKILL|SIGTERM/;

/** Returns whether this exit during startup may be caused by corrupt data. Pure. */
export function blamesData(exit: string): boolean {
  return !ENVIRONMENT.test(exit);
}

/** Returns the line that InnoDB logs when a page fails its checksum. Pure. */
export function corruptionIn(log: string): string | undefined {
  return /^[\d :-]+\[ERROR\] (InnoDB: (?:Database page corruption|Failed to read page|File .* is corrupted).*)/m.exec(
    log,
  )?.[1];
}

/** MariaDB's errors for a table whose files are missing or unreadable. */
const BROKEN_TABLE = new Set([1030, 1033, 1034, 1712, 1877, 1932]);
/**
 * The time budget for scanning tables at startup, in ms. The remaining tables are only opened, so corruption in them
 * shows when a query reads the page.
 */
const SCAN_BUDGET = 1_000;
const LEAST_SCAN = 10;

/**
 * Scans the InnoDB tables and describes the first unreadable one. Other engines are skipped, since opening a MEMORY
 * table writes to the binary log.
 */
export async function brokenTable(session: ServerSession, clock: () => number): Promise<string | undefined> {
  // A Galera server that is still joining refuses queries otherwise.
  await session.run(WSREP_OFF);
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
