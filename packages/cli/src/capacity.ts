/** `holdfast capacity` measures how many users an application can serve, and names the bottleneck. */
import { UserError } from '@holdfast/base';
import {
  grouped,
  inPercent,
  jsonReport,
  runCapacity,
  textReport,
  type LoadTestOptions,
  type Scenario,
  type StageProgress,
} from '@holdfast/drills/capacity';
import { serveLoad } from '@holdfast/drills/load';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { durationOf } from './duration-option.ts';

export interface CapacityOptions extends CommonOptions, LoadTestOptions {
  /** The approximate duration, such as `4m`. */
  readonly for: string;

  /** This process is a load generator for its parent process. */
  readonly load?: boolean;
}

/** Below this total duration the stages are too short to measure anything, in ms. */
const LEAST_DURATION = 5_000;

export async function capacity(options: CapacityOptions, context: CommandContext): Promise<number> {
  if (options.load === true) return serveLoad();
  const duration = durationOf('--for', options.for);
  if (duration < LEAST_DURATION) throw new UserError('--for is at least 5s; 4m gives a more reliable result');
  await runCapacity(targetOf(options, context), {
    ...options,
    duration,
    onStage: (stage, goal) => printStage(stage, goal, context),
    onReport: (report, files) => {
      if (options.json === true) printJson(context, { ...jsonReport(report), files });
      else print(context, `\n${textReport(report)}\n\n${files.report}\n${files.histograms}`);
    },
  });
  return 0;
}

function printStage(step: StageProgress, { share }: Scenario['target'], context: CommandContext): void {
  const { users, offered, latency, errors, isCutShort } = step.stage;
  const answers = isCutShort
    ? 'responses stopped'
    : `${share} % of responses within ${Math.round(latency)} ms`;
  const failed = errors === 0 ? '' : `, ${inPercent(errors)} failed`;
  const mark = step.isMet ? '✔' : '✘';
  const rate = `${Math.round(offered)} requests/s`;
  print(context, `  ${mark} ${grouped(users).padStart(7)} users  ${rate}, ${answers}${failed}`, 'stderr');
}
