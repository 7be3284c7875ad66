/** Puts a restore on the timeline. The controller cannot, because to it a restore looks like a restart. */
import { messageOf } from '../../base/errors.ts';
import { firstLine, timeText } from '../../base/format.ts';
import type { AppClient } from '../app-client.ts';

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
      (error: unknown) =>
        record({
          kind: 'failed-restore',
          part: 'database',
          text: `the restore to ${to} failed: ${firstLine(messageOf(error))}`,
        }),
    )
    .catch(() => undefined);
  return restore;
}
