/** One controller an application, told by a lock that ends with its process. */
import { readlink } from 'node:fs/promises';
import { lockFile } from '../../base/file-lock.ts';

export interface Lock {
  /** Where the locked file is now, after moves of its folder; undefined once it has been removed. */
  path(): Promise<string | undefined>;
  release(): Promise<void>;
}

/**
 * Takes the lock, or says undefined when another process has it. `searchPath`, as in PATH, is where
 * flock(1) is looked for. @throws UserError when it is not installed
 */
export async function tryLock(path: string, searchPath: string): Promise<Lock | undefined> {
  const file = await lockFile({ path, searchPath, waitSeconds: 0 });
  if (file === undefined) return undefined;
  return {
    async path() {
      // The kernel follows an open file, and says so (proc(5)).
      const path = await readlink(`/proc/self/fd/${file.fd}`);
      return path.endsWith(' (deleted)') ? undefined : path;
    },
    release: () => file.close(),
  };
}
