import type { Database } from './model.ts';

/** Whether every server accepts writes (`writers: all`). The migrator's account then has its own address, of the primary. */
export function isMultiPrimary(database: Database | undefined): boolean {
  return database?.topology === 'galera' && database.isMultiPrimary === true;
}
