import { statfs } from 'node:fs/promises';
import type { VolumeUsage } from '../programs/diagnosis.ts';

/** Returns the sizes of the folder's file system, or undefined on an error, which the server will report by itself. */
export async function volumeOf(folder: string): Promise<VolumeUsage | undefined> {
  try {
    const { bsize, blocks, bfree, bavail } = await statfs(folder);
    return { size: bsize * blocks, free: bsize * bavail, used: bsize * (blocks - bfree) };
  } catch {
    return undefined;
  }
}
