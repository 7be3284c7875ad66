/** The topologies in which Holdfast manages several servers, one of which is the primary. */
export type SeveralServers = 'replication' | 'galera';

/** Whether a database, from the spec or from a status, has several managed servers. */
export function hasSeveralServers<T extends { readonly topology: string }>(
  database: T | undefined,
): database is T & { readonly topology: SeveralServers } {
  return database?.topology === 'replication' || database?.topology === 'galera';
}
