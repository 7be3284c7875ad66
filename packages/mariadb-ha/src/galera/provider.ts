import { existsSync } from 'node:fs';
import { UserError } from '@holdfast/base';

/** Where the Debian, Red Hat and MariaDB packages install the library. */
const LIBRARY_PATHS = [
  '/usr/lib/galera/libgalera_smm.so',
  '/usr/lib64/galera-4/libgalera_smm.so',
  '/usr/lib64/galera/libgalera_smm.so',
  '/usr/lib/libgalera_smm.so',
];

/**
 * Returns the path of the Galera library.
 * @throws UserError that says how to install it
 */
export function requireGalera(): string {
  const found = LIBRARY_PATHS.find((path) => existsSync(path));
  if (found !== undefined) return found;
  throw new UserError('the Galera library is not installed. Install it: apt-get install galera-4');
}
