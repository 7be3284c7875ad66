/**
 * Shows what `up` prints once the application is up: the prefixed output of all processes, and the controller's events.
 */
import { styleText } from 'node:util';
import type { LogLine } from '@holdfast/client';
import type { LocalApp } from '@holdfast/machine';
import type { RunningApplication } from '@holdfast/machine/daemons';
import type { CommandContext } from '../command.ts';

const COLOURS = ['cyan', 'magenta', 'blue', 'green', 'yellow'] as const;

/** Shows output and events until `quit` is aborted. */
export async function showOutput(
  local: LocalApp,
  running: RunningApplication,
  { context, quit }: { context: CommandContext; quit: AbortSignal },
): Promise<void> {
  const write = (line: LogLine): void => {
    context.stdout.write(`${prefixed(line, context.stdout)}\n`);
  };
  const forget = running.onEvent((event) => {
    if (event.kind !== 'step') write({ id: 'holdfast', text: `${event.part}: ${event.text}` });
  });
  try {
    await local.followLogs(write, quit);
  } finally {
    forget();
  }
}

/** Formats a line as `login-1      | text`, with a stable colour for each source. */
export function prefixed({ id, text }: LogLine, stream: NodeJS.WriteStream): string {
  const sum = Buffer.from(id).reduce((total, byte) => total + byte, 0);
  const colour = COLOURS[sum % COLOURS.length] ?? 'cyan';
  return `${styleText(colour, `${id.padEnd(12)} |`, { stream })} ${text}`;
}
