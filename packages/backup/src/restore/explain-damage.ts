import { OperationError } from '@holdfast/base';
import { DamagedArchive, type Archive } from '../archive/archive.ts';
import { History } from '../archive/history.ts';
import { recordDamage } from '../archive/holes.ts';
import { backupProcess } from '../archiver/control.ts';
import { restorable } from './plan-restore.ts';
import type { Work } from './work.ts';

/**
 * Records the damage that a restore fails on, and says what can still be restored. The backup process is told, so that its
 * status is true and it takes a new base backup.
 */
export async function explainingDamage<Result>(
  restoring: Promise<Result>,
  archive: Archive,
  work: Work,
): Promise<Result> {
  try {
    return await restoring;
  } catch (error) {
    if (!(error instanceof DamagedArchive)) throw error;
    await recordDamage(archive, error);
    await backupProcess(work)
      .refresh()
      .catch(() => undefined);
    const history = await History.read(archive, () => undefined);
    throw new OperationError(`${error.message}, and nothing was changed. ${await restorable(history)}`);
  }
}
