/** Polls the status and shows progress. */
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
