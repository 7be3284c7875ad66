/** Programs of MariaDB, with the password in a file that only this user can read. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError } from '../../base/errors.ts';
import type { Account } from '../accounts.ts';

export interface ToolPlace {
  /** Where programs are looked for, as in PATH. */
  readonly searchPath: string;
  /** For what is needed for a moment. */
  readonly scratch: string;
}

/** How much of what a program says is kept, in characters. */
const KEPT = 4_000;

/** An options file for a client of the server at this socket; gone when `work` has ended. */
export async function withLogin<T>(
  { scratch }: ToolPlace,
  { user, password }: Account,
  socketPath: string,
  work: (optionsFile: string) => Promise<T>,
): Promise<T> {
  const folder = await mkdtemp(join(scratch, 'login-'));
  try {
    const file = join(folder, 'client.cnf');
    const value = (text: string): string => `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`;
    const lines = [
      '[client]',
      `user=${value(user)}`,
      `password=${value(password)}`,
      `socket=${value(socketPath)}`,
    ];
    await writeFile(file, `${lines.join('\n')}\n`, { mode: 0o600 });
    return await work(file);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** A program has run and failed. */
export class ToolFailure extends OperationError {
  /** The end of what it has written to stderr. */
  readonly said: string;

  constructor(program: string, said: string) {
    super(`${program} failed: ${said.trim().split('\n').slice(-3).join('; ')}`);
    this.said = said;
  }
}

export interface Tool {
  readonly child: ChildProcess;
  /** Resolves with what it said, when it has ended well. @throws OperationError with that otherwise */
  readonly done: Promise<string>;
}

/** Starts a program that ends with the signal. */
export function startTool(
  [program = '', ...args]: readonly string[],
  { searchPath }: ToolPlace,
  signal: AbortSignal,
): Tool {
  const child = spawn(program, args, {
    env: { PATH: searchPath },
    stdio: ['pipe', 'pipe', 'pipe'],
    signal,
  });
  let said = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (said = (said + text).slice(-KEPT)));
  const done = once(child, 'close').then(
    ([code]) => {
      if (code === 0) return said;
      throw new ToolFailure(program, said);
    },
    (cause: unknown) => {
      throw new OperationError(`${program} could not be run`, { cause });
    },
  );
  // Whoever asks hears of it.
  done.catch(() => undefined);
  return { child, done };
}
