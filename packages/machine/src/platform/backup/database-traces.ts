/** Finds what a state folder has of a database, any part of which may have been lost. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { serverPaths } from '@holdfast/mariadb-ha/server';
import type { StateFolder } from '../state/state-folder.ts';

export function hasData({ database, databaseMembers }: StateFolder): boolean {
  const others = existsSync(databaseMembers) ? readdirSync(databaseMembers) : [];
  return [database, ...others.map((name) => join(databaseMembers, name))].some((folder) =>
    existsSync(join(serverPaths(folder).data, 'mysql')),
  );
}

/** Without data, the record keeps a server from starting. */
export function hasHadData(state: StateFolder): boolean {
  return existsSync(state.databaseRecord) || hasData(state);
}
