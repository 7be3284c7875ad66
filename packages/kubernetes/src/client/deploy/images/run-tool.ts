/** Runs the programs that build, push and load images. No shell is involved, so arguments stay text. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { errorCode, OperationError, UserError } from '@holdfast/base';
import type { Target } from '@holdfast/client';

export type ToolContext = Pick<Target, 'env' | 'interrupted' | 'notify'>;

/**
 * Shows the program's output as progress.
 * @param inputFile its standard input
 * @throws UserError when it is not installed, OperationError when it fails
 */
export async function runTool(
  [program = '', ...args]: readonly string[],
  { env, interrupted, notify }: ToolContext,
  inputFile?: string,
): Promise<void> {
  await using file = inputFile === undefined ? undefined : await open(inputFile);
  const child = spawn(program, args, {
    env,
    signal: interrupted,
    stdio: [file?.fd ?? 'ignore', 'pipe', 'pipe'],
  });
  for (const input of [child.stdout, child.stderr].filter((stream) => stream !== null))
    createInterface({ input }).on('line', (line) => notify(`    ${line}`));
  await once(child, 'close').catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') throw new UserError(`${program} is not installed, or not in PATH`);
    throw new OperationError(interrupted.aborted ? 'interrupted' : `${program}: ${String(error)}`);
  });
  if (child.exitCode !== 0)
    throw new OperationError(
      `${program} exited with ${child.exitCode ?? child.signalCode}; its output is above`,
    );
}

/** The time between two signs of life of a program whose output is folded, in ms. */
const PROGRESS_INTERVAL = 15_000;

/** Like `runTool`, but it shows only the latest line now and then, and the whole output if the program fails. */
export async function runFolded(
  command: readonly string[],
  context: ToolContext,
  inputFile?: string,
): Promise<void> {
  const { notify, interrupted } = context;
  const lines: string[] = [];
  const timer = setInterval(() => notify(lines.at(-1) ?? '    …'), PROGRESS_INTERVAL);
  try {
    await runTool(command, { ...context, notify: (line) => void lines.push(line) }, inputFile);
  } catch (error) {
    if (!interrupted.aborted && lines.length > 0) notify(lines.join('\n'));
    throw error;
  } finally {
    clearInterval(timer);
  }
}
