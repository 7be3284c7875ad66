/** `holdfast run` runs one command with a service's environment, such as a framework's console. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { messageOf, UserError } from '../base/errors.ts';
import { commandEnvironment } from '../client/command-environment.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';

export interface RunCommandOptions extends CommonOptions {
  /** Uses the account that may change the schema. */
  readonly migrator?: boolean;
}

/** The exit code that a shell uses for a missing program. */
const NOT_FOUND = 127;

/** @returns the exit code of the command */
export async function runCommand(
  [name = '', program, ...args]: readonly string[],
  options: RunCommandOptions,
  context: CommandContext,
): Promise<number> {
  if (program === undefined)
    throw new UserError(`which command? For example: holdfast run ${name} -- python manage.py shell`);
  const { folder, env } = await commandEnvironment(targetOf(options, context), name, options);
  const child = spawn(program, args, { cwd: folder, env, stdio: 'inherit' });
  // The terminal sends Ctrl-C to the child as well. Signals that reach only this process are forwarded.
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill(signal));
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    return code ?? 128 + constants.signals[signal ?? 'SIGTERM'];
  } catch (error) {
    context.stderr.write(`holdfast: ${program}: ${messageOf(error)}\n`);
    return NOT_FOUND;
  }
}
