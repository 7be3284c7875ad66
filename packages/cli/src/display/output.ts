/** Exit codes and output: text for people, and one line of JSON for programs. */
import type { CommandContext } from '../command.ts';

/** `migrate lint` exits with this code when it found no error, but could not try every statement. */
export const EXIT_UNTRIED = 3;

export function print(context: CommandContext, text: string, to: 'stdout' | 'stderr' = 'stdout'): void {
  context[to].write(`${text}\n`);
}

export function printJson(context: CommandContext, value: unknown): void {
  context.stdout.write(`${JSON.stringify(value)}\n`);
}
