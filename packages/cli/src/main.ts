/** Runs the command in this process's arguments, and turns signals and errors into exit codes. */
import { isAbsolute } from 'node:path';
import { CommanderError } from 'commander';
import { EXIT_FAILED, EXIT_USER, UserError, withTargetFlags } from '@holdfast/base';
import { commandLine } from './command-line.ts';
import type { CommandContext, CommonOptions } from './command.ts';
import { withCauses } from './display/error-text.ts';

/** The first signal requests an orderly stop, and the second one an immediate stop. */
function interruptions(): Pick<CommandContext, 'interrupted' | 'hurried'> {
  const interrupted = new AbortController();
  const hurried = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => (interrupted.signal.aborted ? hurried : interrupted).abort());
  // A closed pipe or terminal counts as Ctrl-C, so that a command never crashes halfway through.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => interrupted.abort());
  return { interrupted: interrupted.signal, hurried: hurried.signal };
}

/** Returns the working directory. If it was removed, the shell's PWD still has its path. */
function currentFolder(): string {
  try {
    return process.cwd();
  } catch (cause) {
    const { PWD } = process.env;
    if (PWD !== undefined && isAbsolute(PWD)) return PWD;
    throw new UserError('the working directory was removed; change to another one', { cause });
  }
}

/** @returns the exit code */
export async function main(): Promise<number> {
  let code: number = 0;
  let options: CommonOptions = {};
  try {
    const context: CommandContext = {
      cwd: currentFolder(),
      env: process.env,
      stdout: process.stdout,
      stderr: process.stderr,
      ...interruptions(),
    };
    await commandLine(
      context,
      (exit) => (code = exit),
      (given) => (options = given),
    ).parseAsync();
    return code;
  } catch (error) {
    return report(error, options);
  }
}

/** This is the only place where errors become messages and exit codes. */
async function report(error: unknown, options: CommonOptions & { into?: string }): Promise<number> {
  // Commander has printed its own message; its code 0 is --help and --version.
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : EXIT_USER;
  // Advice after a failed `restore --into` must not act on the original.
  const target = { ...options, namespace: options.into ?? options.namespace };
  const flags =
    target.context === undefined ? '' : (await import('./lazy/target-flags.ts')).targetFlags(target);
  const text = withTargetFlags(withCauses(error), flags);
  const kind = error instanceof UserError ? 'user' : 'operation';
  process.stderr.write(`holdfast: ${text}\n`);
  if (process.argv.includes('--json')) process.stdout.write(`${JSON.stringify({ error: text, kind })}\n`);
  return error instanceof UserError ? EXIT_USER : EXIT_FAILED;
}
