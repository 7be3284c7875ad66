/**
 * Cleans up the folders of killed shadows. A folder's name contains the pid and start time of the process that created
 * it, which together identify that process uniquely. A folder whose process is gone is a leftover.
 */

import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../base/errors.ts';

const prefix = 'holdfast-shadow-';

/** Returns the name prefix of this process's folders. */
export async function folderPrefix(): Promise<string> {
  return `${prefix}${process.pid}-${(await startTime(process.pid)) ?? 0}-`;
}

/** Removes the folders whose processes are gone. Other users' folders are skipped if they cannot be removed. */
export async function sweepFolders(parent: string): Promise<void> {
  for (const name of await readdir(parent)) {
    const [, pid, start] = /^holdfast-shadow-(\d+)-(\d+)-/.exec(name) ?? [];
    if (pid === undefined || (await startTime(Number(pid))) === start) continue;
    try {
      await rm(join(parent, name), { recursive: true, force: true });
    } catch (error) {
      const code = errorCode(error);
      if (code !== 'EACCES' && code !== 'EPERM') throw error;
    }
  }
}

/** Returns a process's start time in ticks since boot (field 22 of proc_pid_stat(5)), or undefined if it is gone. */
async function startTime(pid: number): Promise<string | undefined> {
  try {
    const stat = await readFile(`/proc/${pid}/stat`, 'utf8');
    // The name in parentheses may contain spaces. The fields after it start with the third.
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOENT' || code === 'ESRCH') return undefined;
    throw error;
  }
}
