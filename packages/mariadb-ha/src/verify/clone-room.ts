/** A repair fetches its clone beside a running server, which could not write any more if the clone filled the volume. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError } from '@holdfast/base';
import { megabytes } from '@holdfast/base/text';
import { volumeProblem, type VolumeUsage } from '../programs/diagnosis.ts';

/** A clone has none of these logs. */
const NOT_CLONED = /^((binlog|relay)\.\d+|galera\.cache|gcache\.page\.\d+|ib_logfile0)$/;

/**
 * The server's own data stands in for the donor's, which has the same tables.
 * @throws OperationError if a clone would leave the volume nearly full
 */
export async function requireCloneRoom(data: string, volume: VolumeUsage | undefined): Promise<void> {
  if (volume === undefined) return;
  let needed = 0;
  for (const name of await readdir(data, { recursive: true })) {
    const file = NOT_CLONED.test(name) ? undefined : await stat(join(data, name)).catch(() => undefined);
    if (file?.isFile() === true) needed += file.size;
  }
  if (volumeProblem({ size: volume.size, free: volume.free - needed }) !== undefined)
    throw new OperationError(
      `its volume has ${megabytes(volume.free)} free, too little for a clone of ${megabytes(needed)}. Make it larger, or delete its data.replaced folders`,
    );
}
