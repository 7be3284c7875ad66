/** `holdfast job run` runs a scheduled job now, shows its output, and exits with its verdict. */
import { EXIT_FAILED, OperationError } from '@holdfast/base';
import { duration } from '@holdfast/base/text';
import { connect } from '@holdfast/client';
import { describeResult } from '@holdfast/engine/status';
import { jobId } from '@holdfast/spec/jobs';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export async function runJob(name: string, options: CommonOptions, context: CommandContext): Promise<number> {
  const client = await connect(targetOf(options, context));
  // With --json, stdout has only the result.
  const result = await client.runJob(name, ({ text }) =>
    print(context, text, options.json === true ? 'stderr' : 'stdout'),
  );
  if (result === undefined)
    throw new OperationError(`${name} keeps running; see: holdfast logs ${jobId(name)} --follow`);
  if (options.json === true) printJson(context, { job: name, ...result });
  else
    print(
      context,
      `${name} ${describeResult(result)} after ${duration(result.endedAt - result.startedAt)}.`,
      'stderr',
    );
  return result.succeeded ? 0 : EXIT_FAILED;
}
