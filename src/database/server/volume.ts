import { statfs } from 'node:fs/promises';
import type { Volume } from './diagnosis.ts';

/** None when it can't be asked, which the server notices by itself. */
export async function volumeOf(folder: string): Promise<Volume | undefined> {
  try {
    const { bsize, blocks, bfree, bavail } = await statfs(folder);
    return { size: bsize * blocks, free: bsize * bavail, used: bsize * (blocks - bfree) };
  } catch {
    return undefined;
  }
}
