/** Follows the rollout of an App until it is ready or has clearly failed. */
import { EXIT_FAILED } from '@holdfast/base';
import { patientLimit } from '@holdfast/base/liveness';
import { duration } from '@holdfast/base/text';
import { describeProblems, targetFlags } from '@holdfast/client';
import { isDecided } from '../operations/readiness.ts';
import { sightingOf, type AppStatus } from '@holdfast/engine/status';
import type { Rollout } from '@holdfast/kubernetes/deploy';
import { settleBackup } from '../backup/settle-backup.ts';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { durationOf } from '../duration-option.ts';
import { followRelease } from './follow.ts';
import { printBackupWarnings } from './backup-warnings.ts';
import { print, printJson } from './output.ts';
import { Progress } from './progress.ts';
import { printReleaseReport } from './release-report.ts';
import { painter } from './render-status.ts';
import { followFirstStart } from './follow-first-start.ts';

export interface FollowOptions extends CommonOptions {
  /** False returns as soon as the change has been submitted. */
  readonly wait: boolean;
  /** How long to follow the rollout, such as `1h`. Without it, the rollout is followed while it makes progress. */
  readonly timeout?: string;
}

/** After this many ms without a response from the controller, the user is pointed to `doctor`. */
const PATIENCE = 10_000;

/** A rollout may be without progress for this many ms, or longer if its spec allows that. No kernel can be asked about a pod. */
const LONGEST_STALL = 3_600_000;

/** Returns `--timeout` in ms. @throws UserError */
export function timeoutOf({ timeout }: FollowOptions): number | undefined {
  return timeout === undefined ? undefined : durationOf('--timeout', timeout);
}

/** @returns 0 when the rollout is complete, 1 when it fails, times out or is interrupted */
export async function followRollout(
  rollout: Rollout,
  options: FollowOptions,
  context: CommandContext,
): Promise<number> {
  const { name, generation, pace } = rollout;
  const timeout = timeoutOf(options);
  const longestStall = Math.max(LONGEST_STALL, rollout.longest ?? 0);
  if (!options.wait) {
    if (options.json === true) printJson(context, { name, generation });
    return 0;
  }

  const progress = new Progress(context.stderr, targetFlags(options));
  const reminder = setTimeout(() => {
    progress.note(`no controller has picked it up yet; see: holdfast doctor${targetFlags(options)}`);
  }, PATIENCE);
  let latest: AppStatus | undefined;
  const poll = async (): Promise<AppStatus | undefined> => {
    const status = await rollout.status();
    if (status !== undefined) clearTimeout(reminder);
    latest = status;
    return status;
  };
  const target = targetOf(options, context);
  try {
    const status = await followFirstStart(
      async (until) => {
        using stalled = patientLimit(longestStall, () => sightingOf(latest));
        const limit = timeout === undefined ? stalled.signal : AbortSignal.timeout(timeout);
        const quit = AbortSignal.any([limit, context.interrupted]);
        return await followRelease(poll, { progress, until, quit, pace, target }, rollout.release);
      },
      target,
      context,
    );
    const late =
      timeout === undefined
        ? `No progress for ${duration(longestStall)}`
        : `Not ready after ${options.timeout}`;
    const code = report(status && (await settleBackup(status, options, context)), late, options, context);
    if (code !== 0 && status !== undefined)
      for (const text of (await rollout.healthOutput?.(status)) ?? []) print(context, text, 'stderr');
    const own = {
      earlier: rollout.earlierReport,
      wayBack: `take the cluster back: holdfast rollback${targetFlags(options)}`,
    };
    return Math.max(code, printReleaseReport(status, own, context));
  } finally {
    clearTimeout(reminder);
  }
}

/** @param late says why the command has stopped following a rollout that is not decided */
function report(
  status: AppStatus | undefined,
  late: string,
  options: FollowOptions,
  context: CommandContext,
): number {
  if (options.json === true && status !== undefined) printJson(context, status);
  if (status?.state === 'ready') {
    if (options.json !== true) print(context, `\n${painter(context.stdout)('bold', status.url ?? 'ready')}`);
    printBackupWarnings(status, options, context);
    return 0;
  }
  return reportUnfinished(
    'rollout',
    failure(status, `${late}; the rollout continues.`, options),
    options,
    context,
  );
}

/** Ctrl-C only ends the waiting. The outcome is then unknown, which a pipeline must not take for success. */
export function reportUnfinished(
  what: string,
  problem: string,
  options: CommonOptions,
  context: CommandContext,
): number {
  const { aborted } = context.interrupted;
  const continues = `The ${what} continues in the background; see: holdfast status${targetFlags(options)}`;
  print(context, aborted ? continues : problem, 'stderr');
  return EXIT_FAILED;
}

function failure(status: AppStatus | undefined, late: string, options: FollowOptions): string {
  if (status === undefined) return late;
  const problems = describeProblems(status, options);
  return isDecided(status) ? problems : `${late}\n${problems}`;
}
