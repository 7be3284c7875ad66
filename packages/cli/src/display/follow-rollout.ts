/** Follows the rollout of an App until it is ready or has clearly failed. */
import { EXIT_FAILED } from '@holdfast/base';
import { describeProblems, targetFlags } from '@holdfast/client';
import { isDecided } from '../operations/readiness.ts';
import type { AppStatus } from '@holdfast/engine/status';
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
  /** How long to follow the rollout, such as `1h`. */
  readonly timeout: string;
}

/** After this many ms without a response from the controller, the user is pointed to `doctor`. */
const PATIENCE = 10_000;

/** @returns 0 when the rollout is complete, 1 when it fails, times out or is interrupted */
export async function followRollout(
  rollout: Rollout,
  options: FollowOptions,
  context: CommandContext,
): Promise<number> {
  const { name, generation, pace } = rollout;
  const timeout = durationOf('--timeout', options.timeout);
  if (!options.wait) {
    if (options.json === true) printJson(context, { name, generation });
    return 0;
  }

  const progress = new Progress(context.stderr, targetFlags(options));
  const reminder = setTimeout(() => {
    progress.note(`no controller has picked it up yet; see: holdfast doctor${targetFlags(options)}`);
  }, PATIENCE);
  const poll = async (): Promise<AppStatus | undefined> => {
    const status = await rollout.status();
    if (status !== undefined) clearTimeout(reminder);
    return status;
  };
  const target = targetOf(options, context);
  try {
    const status = await followFirstStart(
      (until) => {
        const quit = AbortSignal.any([AbortSignal.timeout(timeout), context.interrupted]);
        return followRelease(poll, { progress, until, quit, pace, target }, rollout.release);
      },
      target,
      context,
    );
    const code = report(status && (await settleBackup(status, options, context)), options, context);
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

function report(status: AppStatus | undefined, options: FollowOptions, context: CommandContext): number {
  if (options.json === true && status !== undefined) printJson(context, status);
  if (status?.state === 'ready') {
    if (options.json !== true) print(context, `\n${painter(context.stdout)('bold', status.url ?? 'ready')}`);
    printBackupWarnings(status, options, context);
    return 0;
  }
  return reportUnfinished('rollout', failure(status, options), options, context);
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

function failure(status: AppStatus | undefined, options: FollowOptions): string {
  const late = `Not ready after ${options.timeout}; the rollout continues.`;
  if (status === undefined) return late;
  const problems = describeProblems(status, options);
  return isDecided(status) ? problems : `${late}\n${problems}`;
}
