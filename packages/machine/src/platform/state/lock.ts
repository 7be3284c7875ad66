/** The lock that allows one controller for each application. The kernel releases it when its process exits. */
import { readlinkSync } from 'node:fs';
import { lockFile } from '@holdfast/base/files';

export interface ControllerLock {
  /** Returns the current path of the locked file, which follows moves of its folder, or undefined if it was deleted. */
  path(): string | undefined;
  release(): Promise<void>;
}

/**
 * Takes the lock, or returns undefined if another process holds it. flock(1) is looked up in `searchPath`.
 * @throws UserError when flock is not installed
 */
export async function tryLock(path: string, searchPath: string): Promise<ControllerLock | undefined> {
  const file = await lockFile({ path, searchPath, waitSeconds: 0 });
  if (file === undefined) return undefined;
  return {
    path() {
      // The kernel tracks the path of an open file (proc(5)).
      const path = readlinkSync(`/proc/self/fd/${file.fd}`);
      return path.endsWith(' (deleted)') ? undefined : path;
    },
    release: () => file.close(),
  };
}
