/**
 * On a machine, each member records its server's process in a file. Other members read it to see whether the server has
 * exited.
 */
import { writeFileSafely } from '@holdfast/base/files';
import { identify, isAlive, type ProcessIdentity } from '@holdfast/base/processes';
import { readSmallFile } from '../settings/small-file.ts';

export async function recordServer(file: string, pid: number): Promise<void> {
  const identity = identify(pid);
  if (identity !== undefined) await writeFileSafely(file, JSON.stringify(identity));
}

/** Returns false if no server is recorded yet. */
export async function hasServerExited(file: string): Promise<boolean> {
  try {
    const text = readSmallFile(file);
    return text !== undefined && !isAlive(JSON.parse(text) as ProcessIdentity);
  } catch {
    // A record that cannot be read proves nothing.
    return false;
  }
}
