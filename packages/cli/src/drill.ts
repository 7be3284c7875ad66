/** `holdfast drill` injects a fault into a running application under load, and shows whether anything was lost. */
import { EXIT_FAILED, UserError } from '@holdfast/base';
import { duration, timeText } from '@holdfast/base/text';
import { LOSE_SITE_DRILL, runLoseSiteDrill } from '@holdfast/client/backup';
import {
  availableDrills,
  cleanUpDivergence,
  clusterUndo,
  DIVERGENCE_DRILL,
  hasPassed,
  jsonReport,
  RESTORE_DRILL,
  runDivergenceDrill,
  runDrills,
  runRestoreDrill,
  textReport,
  type Drill,
} from '@holdfast/drills';
import type { LoadTestOptions } from '@holdfast/drills/capacity';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { StepProgress } from './display/step-progress.ts';
import { durationOf } from './duration-option.ts';

export interface DrillOptions extends CommonOptions, LoadTestOptions {
  /** Uncordons a node. This is the undo command of `drain-node` and `lose-node`. */
  readonly releaseNode?: string;
  /** `SERVICE=IMAGE`: restores an image. This is the undo command of `bad-release`. */
  readonly takeBack?: string;
  /** Removes what `divergence` has left. This is its undo command. */
  readonly cleanUp?: boolean;
  /** Only lists the drills. */
  readonly list?: boolean;
  /** How long the load runs before the fault and after the recovery, such as `5s`. */
  readonly calm: string;
  /** The virtual users' requests per second. */
  readonly rate?: number;
}

/** This name runs every drill that applies to the application. */
const ALL = 'all';
/** @returns 0 when nothing was lost, 1 when something was */
export async function drill(
  name: string | undefined,
  options: DrillOptions,
  context: CommandContext,
): Promise<number> {
  const target = targetOf(options, context);
  if (options.releaseNode !== undefined)
    return (await clusterUndo()).uncordonNode(target, options.releaseNode).then(() => 0);
  if (options.takeBack !== undefined)
    return (await clusterUndo()).restoreImage(target, options.takeBack).then(() => 0);
  const all = availableDrills(target);
  if (options.list === true)
    return list([...all, RESTORE_DRILL, DIVERGENCE_DRILL, LOSE_SITE_DRILL], options, context);
  if (name === RESTORE_DRILL.name) return restoreDrill(options, context);
  if (name === DIVERGENCE_DRILL.name) return divergenceDrill(options, context);
  if (options.cleanUp === true)
    throw new UserError(`--clean-up is only for the drill ${DIVERGENCE_DRILL.name}`);
  if (name === LOSE_SITE_DRILL.name) return checkingDrill(runLoseSiteDrill, options, context);
  const { shown, skipped } = await runDrills(target, drillsOf(all, name), {
    ...options,
    calm: durationOf('--calm', options.calm),
    onReport: (report) => {
      if (options.json !== true) print(context, `${textReport(report)}\n`);
    },
  });
  const passed = shown.every(hasPassed);
  if (options.json === true) printJson(context, { passed, drills: shown.map(jsonReport), skipped });
  return passed ? 0 : EXIT_FAILED;
}

async function restoreDrill(options: DrillOptions, context: CommandContext): Promise<number> {
  using progress = new StepProgress(context);
  const report = await runRestoreDrill(progress.targetOf(options), progress.show);
  progress.pause();
  const { name, passed, writes, time, restoreMs, lost, wrong } = report;
  const lines = [
    `  writes     ${writes} were acknowledged by the database, half of them before ${timeText(time)}`,
    `  restore    that time was restored in ${duration(restoreMs)}`,
    ...lost.map((text) => `  ✘ lost     ${text}`),
    ...wrong.map((text) => `  ✘ ${text}`),
    `${passed ? 'PASS' : 'FAIL'}  ${name}`,
  ];
  if (options.json === true) printJson(context, { passed, drills: [report], skipped: [] });
  else print(context, lines.join('\n'));
  return passed ? 0 : EXIT_FAILED;
}

async function divergenceDrill(options: DrillOptions, context: CommandContext): Promise<number> {
  if (options.cleanUp !== true) return checkingDrill(runDivergenceDrill, options, context);
  await cleanUpDivergence(targetOf(options, context));
  return 0;
}

async function checkingDrill(
  run: typeof runLoseSiteDrill,
  options: DrillOptions,
  context: CommandContext,
): Promise<number> {
  using progress = new StepProgress(context);
  const report = await run(progress.targetOf(options), progress.show);
  progress.pause();
  const { name, passed, found, notShown, wrong } = report;
  const lines = [
    ...found.map((text) => `  found      ${text}`),
    ...notShown.map((text) => `  not shown  ${text}`),
    ...wrong.map((text) => `  ✘ ${text}`),
    `${passed ? 'PASS' : 'FAIL'}  ${name}`,
  ];
  if (options.json === true) printJson(context, { passed, drills: [report], skipped: [] });
  else print(context, lines.join('\n'));
  return passed ? 0 : EXIT_FAILED;
}

function drillsOf(all: readonly Drill[], name: string | undefined): readonly Drill[] {
  const found = all.filter((drill) => drill.name === name || name === ALL);
  if (found.length > 0) return found;
  const names = [
    ...all.map(({ name }) => name),
    RESTORE_DRILL.name,
    DIVERGENCE_DRILL.name,
    LOSE_SITE_DRILL.name,
    ALL,
  ].join(', ');
  throw new UserError(
    name === undefined ? `which drill? ${names}` : `there is no drill "${name}"; there are ${names}`,
  );
}

function list(
  all: readonly Record<'name' | 'does' | 'noticed', string>[],
  { json }: DrillOptions,
  context: CommandContext,
): number {
  const drills = all.map(({ name, does, noticed }) => ({ name, does, noticed }));
  if (json === true) printJson(context, drills);
  else
    for (const { name, does, noticed } of drills)
      print(context, `${name}\n  ${does}\n  users may notice: ${noticed}`);
  return 0;
}
