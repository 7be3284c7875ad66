/** Polls the status and shows progress. */
import { OperationError, sleep } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { untilJudged, untilOldUsersLeave } from '../operations/readiness.ts';
import type { AppStatus } from '@holdfast/engine/status';
import { failedCanaries, isMigrating, slowerStatements, tellOfLockWaits } from './database-causes.ts';
import type { Progress } from './progress.ts';

/** A poll is followed by a pause as long as itself, up to this many ms, so that it does not take a slow machine's CPU from the start. */
const LONGEST_PAUSE = 2_000;

export interface FollowSettings {
  readonly progress: Progress;
  readonly until: (status: AppStatus) => boolean;
  readonly quit: AbortSignal;
  /** The polling interval, in ms. */
  readonly pace: number;
  /** With it, the database is asked what holds up a migration, and what a failed canary ran more slowly. */
  readonly target?: Target;
}

/**
 * Shows progress until `until` holds or `quit` is aborted.
 * @returns the last status, if there was one
 */
export async function follow(
  look: () => Promise<AppStatus | undefined>,
  { progress, until, quit, pace, target }: FollowSettings,
): Promise<AppStatus | undefined> {
  let status: AppStatus | undefined;
  const note = (text: string): void => progress.note(text);
  using _ = target && tellOfLockWaits(target, note, () => status !== undefined && isMigrating(status));
  while (!quit.aborted) {
    const asked = performance.now();
    status = (await look()) ?? status;
    progress.show(status);
    if (status !== undefined && until(status)) break;
    await sleep(Math.max(pace, Math.min(performance.now() - asked, LONGEST_PAUSE)), quit);
  }
  if (target !== undefined && status !== undefined && !quit.aborted)
    for (const service of failedCanaries(status)) (await slowerStatements(service, target)).forEach(note);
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
    if (status.release === (own ??= status.release)) return untilJudged(untilOldUsersLeave(status));
    const next = `holdfast status --watch${settings.progress.flags}`;
    throw new OperationError(`another release has replaced this one. To follow it: ${next}`);
  }, settings);
}
