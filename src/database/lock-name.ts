/** Builds the name of a database's migration lock. Pure. */
import { sha256 } from '../base/digest.ts';

/** MariaDB's maximum lock name length, in characters. */
const longestName = 64;
const hashLength = 32;

/** Returns the lock name for `database`. A long name is truncated and ends with a hash. */
export function lockName(database: string): string {
  const name = fullName(database);
  if (name.length <= longestName) return name;
  const hash = sha256(database).slice(0, hashLength);
  return `${name.slice(0, longestName - hashLength)}${hash}`;
}

/** Returns the lock name that older releases use. They only truncate a long name, so databases can share it. */
export function formerLockName(database: string): string {
  return fullName(database).slice(0, longestName);
}

function fullName(database: string): string {
  return `holdfast_migration.${database}`;
}
