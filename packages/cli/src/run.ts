/** `holdfast run` runs one command with a service's environment, such as a framework's console. */
import { UserError } from '@holdfast/base';
import { platformOf } from '@holdfast/client';
import { requireContextForNamespace } from './cluster-flags.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';

export interface RunCommandOptions extends CommonOptions {
  /** Uses the account that may change the schema. */
  readonly migrator?: boolean;
}

/** @returns the exit code of the command */
export async function runCommand(
  [service = '', ...command]: readonly string[],
  options: RunCommandOptions,
  context: CommandContext,
): Promise<number> {
  requireContextForNamespace(options);
  if (command.length === 0)
    throw new UserError(`which command? For example: holdfast run ${service} -- python manage.py shell`);
  const { stdout, stderr } = context;
  const target = targetOf(options, context);
  return platformOf(target).runOneOff(target, {
    service,
    command,
    migrator: options.migrator === true,
    streams: () => {
      const { stdin } = process;
      return { stdin, stdout, stderr, terminal: stdin.isTTY && stdout.isTTY ? stdout : undefined };
    },
  });
}
