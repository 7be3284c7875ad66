/** Mounts a small file system over a folder, so that a test can fill it. It needs root. */

import { execFileSync, spawnSync } from 'node:child_process';
import { cp, mkdtemp, rm, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface SmallDisk extends AsyncDisposable {
  /** Fills it until only `left` bytes are free. */
  fill(left: number): Promise<void>;
  makeRoom(): Promise<void>;
}

/** Returns why no such disk can be mounted here, or undefined if it can. */
export function diskObstacle(): string | undefined {
  const { status } = spawnSync('unshare', ['--mount', 'true']);
  return status === 0 ? undefined : 'this user may not mount file systems';
}

/** Mounts one on `folder`, with the folder's files. Disposing it discards everything that was written to it. */
export async function mountSmallDisk(folder: string, megabytes: number): Promise<SmallDisk> {
  const kept = await mkdtemp(join(tmpdir(), 'holdfast-small-disk-'));
  try {
    await cp(folder, kept, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', folder]);
    await cp(kept, folder, { recursive: true });
  } finally {
    await rm(kept, { recursive: true, force: true });
  }
  const ballast = join(folder, 'ballast');
  return {
    fill: async (left) => {
      const { bavail, bsize } = await statfs(folder);
      await writeFile(ballast, Buffer.alloc(Math.max(0, bavail * bsize - left)));
    },
    makeRoom: () => rm(ballast, { force: true }),
    [Symbol.asyncDispose]: () => {
      execFileSync('umount', ['--lazy', folder]);
      return Promise.resolve();
    },
  };
}
