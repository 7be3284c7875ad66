/** Polls the status and shows progress. */
import { OperationError } from '../../base/errors.ts';
import { untilOldUsersLeave } from '../../client/readiness.ts';
import { sleep } from '../../base/sleep.ts';
import type { AppStatus } from '../../controller/control.ts';
import type { Progress } from './progress.ts';

export interface FollowSettings {
  readonly progress: Progress;
  readonly until: (status: AppStatus) => boolean;
  readonly quit: AbortSignal;
  /** The polling interval, in ms. */
  readonly pace: number;
}

/**
 * Shows progress until `until` holds or `quit` is aborted.
 * @returns the last status, if there was one
 */
export async function follow(
  look: () => Promise<AppStatus | undefined>,
  { progress, until, quit, pace }: FollowSettings,
): Promise<AppStatus | undefined> {
  let status: AppStatus | undefined;
  while (!quit.aborted) {
    status = (await look()) ?? status;
    progress.show(status);
    if (status !== undefined && until(status)) break;
    await sleep(pace, quit);
  }
  return status;
}

/**
 * Like `follow`, but a status is ready only if this command's version serves everybody.
 * @param release the version; the default is the first one that it sees
 * @throws OperationError if another release replaces this one, whose success would say nothing about this version
 */
export function followRelease(
  look: () => Promise<AppStatus | undefined>,
  settings: FollowSettings,
  release?: string,
): Promise<AppStatus | undefined> {
  let own = release;
  return follow(async () => {
    const status = await look();
    if (status === undefined) return undefined;
    if (status.release === (own ??= status.release)) return untilOldUsersLeave(status);
    const next = `holdfast status --watch${settings.progress.flags}`;
    throw new OperationError(`another release has replaced this one. To follow it: ${next}`);
  }, settings);
}
