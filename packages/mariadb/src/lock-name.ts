/** Builds the name of a database's migration lock. Pure. */
import { sha256 } from '@holdfast/base';

/** MariaDB's maximum lock name length, in characters. */
const longestName = 64;
const hashLength = 32;

/** Returns the lock name for `database`. A long name is truncated and ends with a hash. */
export function lockName(database: string): string {
  const name = `holdfast_migration.${database}`;
  if (name.length <= longestName) return name;
  const hash = sha256(database).slice(0, hashLength);
  return `${name.slice(0, longestName - hashLength)}${hash}`;
}
