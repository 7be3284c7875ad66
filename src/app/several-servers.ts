import type { Database } from './model.ts';

/** The topologies in which Holdfast manages several servers, one of which is the primary. */
export type SeveralServers = 'replication' | 'galera';

/** Whether a database, from the spec or from a status, has several managed servers. */
export function hasSeveralServers<T extends { readonly topology: string }>(
  database: T | undefined,
): database is T & { readonly topology: SeveralServers } {
  return database?.topology === 'replication' || database?.topology === 'galera';
}

/** Whether every server accepts writes (`writers: all`). The migrator's account then has its own address, of the primary. */
export function isMultiPrimary(database: Database | undefined): boolean {
  return database?.topology === 'galera' && database.isMultiPrimary === true;
}
