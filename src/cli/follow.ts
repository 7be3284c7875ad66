/** Polls the status and shows progress. */
import { sleep } from '../base/sleep.ts';
import type { Progress } from './progress.ts';
import type { ShownStatus } from '../controller/control.ts';

export interface Following {
  readonly progress: Progress;
  readonly until: (status: ShownStatus) => boolean;
  readonly quit: AbortSignal;
  /** The polling interval, in ms. */
  readonly pace: number;
}

/**
 * Shows progress until `until` holds or `quit` is aborted.
 * @returns the last status, if there was one
 */
export async function follow(
  look: () => Promise<ShownStatus | undefined>,
  { progress, until, quit, pace }: Following,
): Promise<ShownStatus | undefined> {
  let status: ShownStatus | undefined;
  while (!quit.aborted) {
    status = (await look()) ?? status;
    progress.show(status);
    if (status !== undefined && until(status)) break;
    await sleep(pace, quit);
  }
  return status;
}
