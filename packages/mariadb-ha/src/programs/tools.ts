/** Runs MariaDB's command-line tools. Passwords are passed in a file that only this user can read. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError } from '@holdfast/base';
import type { Account } from '@holdfast/mariadb/accounts';

export interface ToolEnvironment {
  /** The directories to search for programs, in the format of PATH. */
  readonly searchPath: string;
  /** A folder for temporary files. */
  readonly scratch: string;
}

/** How many characters of a tool's stderr are kept. */
const KEPT = 4_000;

/** Runs `work` with a temporary option file that logs a client in to the server at this socket. */
export async function withLogin<T>(
  { scratch }: ToolEnvironment,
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

/** A tool exited with an error. */
export class ToolFailure extends OperationError {
  /** The tail of its stderr. */
  readonly stderr: string;
  /** The signal that killed it, if one did. */
  readonly signal: NodeJS.Signals | null;

  constructor(program: string, stderr: string, signal: NodeJS.Signals | null) {
    super(`${program} failed: ${stderr.trim().split('\n').slice(-3).join('; ')}`);
    this.stderr = stderr;
    this.signal = signal;
  }
}

export interface Tool {
  readonly child: ChildProcess;
  /**
   * Resolves with the tool's stderr if it succeeds.
   * @throws OperationError with that output otherwise
   */
  readonly done: Promise<string>;
}

/** A command with this prefix is killed by the kernel when this process exits. */
export const DIES_WITH_PARENT = ['setpriv', '--pdeathsig', 'KILL'] as const;

/**
 * Starts a tool, which is killed when the signal is aborted.
 * @param into gets its output directly, which is several times as fast as through this process
 */
export function startTool(
  [program = '', ...args]: readonly string[],
  { searchPath }: ToolEnvironment,
  signal: AbortSignal,
  into?: Tool,
): Tool {
  const child = spawn(program, args, {
    env: { PATH: searchPath },
    stdio: ['pipe', into?.child.stdin ?? 'pipe', 'pipe'],
    signal,
  });
  into?.child.stdin?.destroy();
  const name = program === DIES_WITH_PARENT[0] ? (args[DIES_WITH_PARENT.length - 1] ?? program) : program;
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-KEPT)));
  const done = once(child, 'close').then(
    ([code]) => {
      if (code === 0) return stderr;
      throw new ToolFailure(name, stderr, child.signalCode);
    },
    (cause: unknown) => {
      throw new OperationError(`${name} could not be run`, { cause });
    },
  );
  // This prevents an unhandled rejection. A caller that awaits `done` still gets the error.
  done.catch(() => undefined);
  return { child, done };
}
