/** `holdfast database verify`. */
import { EXIT_FAILED } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import { connect, targetFlags } from '@holdfast/client';
import { verifyServers, type VerifyResult } from '@holdfast/client/database';
import {
  comparisonLines,
  comparisonSentence,
  differenceText,
  progressText,
  type ComparisonStatus,
} from '@holdfast/mariadb-ha/status';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { LiveDisplay } from './display/live-display.ts';
import { print, printJson } from './display/output.ts';

export interface VerifyCommandOptions extends CommonOptions {
  readonly repair?: boolean;
}

/** In a log, progress is one line in this many ms. */
const LOG_INTERVAL = 5_000;

/** @returns 0 when all servers were compared and are equal, which they may be after a repair */
export async function databaseVerify(
  options: VerifyCommandOptions,
  context: CommandContext,
): Promise<number> {
  const client = await connect(targetOf(options, context));
  const display = context.stderr.isTTY ? new LiveDisplay(context.stderr) : undefined;
  let loggedAt = performance.now();
  const onProgress = (status: ComparisonStatus): void => {
    if (display !== undefined) return display.draw(progressLine(status));
    if (performance.now() - loggedAt < LOG_INTERVAL) return;
    loggedAt = performance.now();
    print(context, progressLine(status), 'stderr');
  };
  const asked = { repair: options.repair === true, onProgress };
  const result = await verifyServers(client, asked, context.interrupted).finally(() => display?.clear());
  if (options.json === true) printJson(context, result);
  else for (const line of resultLines(result, targetFlags(options))) print(context, line);
  return result.state === 'equal' ? 0 : EXIT_FAILED;
}

function progressLine(status: ComparisonStatus): string {
  if (status.progress !== undefined) return `comparing: ${progressText(status.progress)}`;
  return status.state === 'repairing' ? comparisonSentence(status) : 'waiting for the primary';
}

function resultLines(result: VerifyResult, flags: string): string[] {
  const { state, found, differences, repaired = [], skipped = [] } = result;
  const gone = found.filter(({ server }) => differences.every((one) => one.server !== server));
  const rest = comparisonLines(result, flags);
  return [
    ...gone.map((one) => differenceText(one)),
    ...repaired.map(({ server, kept }) =>
      printable(`${server} was re-cloned from the primary, and keeps its former data in ${kept}`),
    ),
    ...(state === 'equal' ? rest.slice(0, -1) : rest),
    ...(state === 'equal'
      ? [
          `All servers have the same definitions and ${skipped.length === 0 ? '' : 'otherwise the same '}rows.`,
        ]
      : []),
  ];
}
