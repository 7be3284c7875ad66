/** What the lock of a database is called. Pure. */
import { sha256 } from '../base/digest.ts';

/** The longest name of a lock in MariaDB, in characters. */
const longestName = 64;
const hashLength = 32;

/** The name of the lock for `database`: of a long one the beginning, and a hash of the whole. */
export function lockName(database: string): string {
  const name = fullName(database);
  if (name.length <= longestName) return name;
  const hash = sha256(database).slice(0, hashLength);
  return `${name.slice(0, longestName - hashLength)}${hash}`;
}

/** The name that older releases give it: only the beginning of a long one, which other databases may have as well. */
export function formerLockName(database: string): string {
  return fullName(database).slice(0, longestName);
}

function fullName(database: string): string {
  return `holdfast_migration.${database}`;
}
