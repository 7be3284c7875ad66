/** `holdfast notify test`. */
import { EXIT_FAILED, UserError } from '@holdfast/base';
import { connect } from '@holdfast/client';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

/** @returns 1 unless a URL was called, and every call was accepted */
export async function notifyTest(options: CommonOptions, context: CommandContext): Promise<number> {
  const client = await connect(targetOf(options, context));
  if ((await client.definition()).notify === undefined)
    throw new UserError(
      'the application has no `notify`; add one to holdfast.yaml and apply it, such as notify: { webhook: { secret: alerts, key: webhook } }',
    );
  const { ok, results } = await client.testNotify();
  if (options.json === true) printJson(context, { ok, results });
  else print(context, results.join('\n'));
  return ok ? 0 : EXIT_FAILED;
}
