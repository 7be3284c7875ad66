/** Decides which tables are compared, and what an error says about a table. Pure. */
import { errorNumber } from '@holdfast/mariadb';
import type { ListedTable } from '@holdfast/mariadb/compare';
import type { SeveralServers } from '@holdfast/mariadb/options';

export const NO_SUCH_TABLE = 1146;

/** The table's files are missing, discarded or corrupt, or its engine is not there. Any other error may pass. */
const BROKEN = new Set([1033, 1034, 1194, 1195, 1286, 1712, 1812, 1814, 1877, 1932]);

/** These engines keep their rows in the data directory, also through a restart. */
const STORING_ENGINES = new Set(['InnoDB', 'MyISAM', 'Aria', 'CSV', 'ARCHIVE']);

export function isBroken(error: unknown): boolean {
  return BROKEN.has(errorNumber(error) ?? 0);
}

/** Returns why a table's rows may differ between servers without anything being wrong. */
export function whySkipped({ engine, kind }: ListedTable, topology: SeveralServers): string | undefined {
  if (engine === '') return 'the primary cannot open it';
  if (engine === 'MEMORY') return 'a MEMORY table is empty after each restart';
  if (topology === 'galera' && kind === 'sequence')
    return 'each Galera server reserves its own values of a sequence';
  return STORING_ENGINES.has(engine) ? undefined : `${engine} tables have no rows of their own`;
}
