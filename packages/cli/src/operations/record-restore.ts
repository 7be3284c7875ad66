/** Puts a restore on the timeline. The controller cannot, because to it a restore looks like a restart. */
import { timeText } from '@holdfast/base/text';
import type { AppClient } from '@holdfast/client';

/**
 * Returns or throws what `restore` does, even if the event cannot be recorded.
 * @param time the time that is restored, in ms since the epoch
 */
export async function recordRestore<Result>(
  restore: Promise<Result>,
  time: number,
  record: AppClient['record'],
): Promise<Result> {
  const to = timeText(time);
  await restore
    .then(
      () => record({ kind: 'restore', part: 'database', text: `restored to ${to}` }),
      // The error can quote a row, so only the user who has asked for the restore gets it.
      () => record({ kind: 'failed-restore', part: 'database', text: `the restore to ${to} failed` }),
    )
    .catch(() => undefined);
  return restore;
}
