/** `holdfast logs` shows the output of an instance, a service or the whole application, each line with its source. */
import { connect } from '@holdfast/client';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { prefixed } from './display/show-output.ts';

export interface LogsOptions extends CommonOptions {
  readonly follow?: boolean;
  /** How many existing lines of each source to start with. */
  readonly lines?: number;
}

export async function logs(
  about: string | undefined,
  options: LogsOptions,
  context: CommandContext,
): Promise<number> {
  const client = await connect(targetOf(options, context));
  // A failed migration's error is often the first line of a long output.
  const { lines = about === 'migrations' ? 10_000 : 100 } = options;
  await client.logs({ about, lines, follow: options.follow === true }, (line) => {
    if (options.json === true) printJson(context, line);
    else print(context, prefixed(line, context.stdout));
  });
  return 0;
}
