/** MariaDB as a child of the agent. The kernel kills it when the agent ends, however that ends. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { OperationError } from '../../base/errors.ts';
import { corruptionIn } from '../recovery/corruption.ts';
import { diagnose } from '../server/diagnosis.ts';
import type { ServerCommand, ServerLife, ServerProcess } from '../server/server-process.ts';
import { failuresAfter } from '../../base/backoff.ts';

export interface ChildParts {
  readonly searchPath: string;
  /** An open file that it keeps open for as long as it lives: the lock on its data. */
  readonly lock: number;
  /** Gets what it writes, as it comes. */
  readonly output: (text: string) => void;
  readonly clock: () => number;
}

/** How much of its output is kept for a diagnosis, in characters. */
const keptOutput = 16_000;

export class ChildServer implements ServerProcess {
  readonly #parts: ChildParts;
  #child: ChildProcess | undefined;
  #life: ServerLife | undefined;
  /** What a server has logged about a corrupt page. It stays until the data has been replaced. */
  corruption: string | undefined;
  /** How often it was started. */
  starts = 0;
  /** Resolves when the one that was started last has ended. */
  exited: Promise<void> = Promise.resolve();

  constructor(parts: ChildParts) {
    this.#parts = parts;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get life(): ServerLife | undefined {
    return this.#life;
  }

  /** A SIGTERM that ended it by itself came before it had begun to work. */
  get hasEndedInOrder(): boolean {
    return this.#child?.exitCode === 0 || this.#child?.signalCode === 'SIGTERM';
  }

  /** @throws OperationError when it can't be started at all */
  async start({ program, args }: ServerCommand): Promise<void> {
    const { searchPath, lock, output, clock } = this.#parts;
    // setpriv asks the kernel for the kill, then becomes mariadbd: the pid is the server's.
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', program, ...args], {
      env: { PATH: searchPath },
      stdio: ['ignore', 'pipe', 'pipe', lock],
    });
    this.starts += 1;
    let log = '';
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.corruption ??= corruptionIn(log.slice(log.lastIndexOf('\n') + 1) + text);
        log = (log + text).slice(-keptOutput);
        output(text);
      });
    await once(child, 'spawn').catch((cause: unknown) => {
      throw new OperationError('MariaDB could not be started with setpriv(1)', { cause });
    });
    child.on('error', (error) => output(`a signal could not be sent: ${error.message}\n`));
    const { failures = 0 } = this.#life ?? {};
    this.#child = child;
    this.#life = { failures };
    this.exited = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        const life = { failures, ...this.#life };
        const exitedAt = clock();
        const exit = diagnose({ code, signal, log });
        this.#life = { ...life, exitedAt, exit, failures: failuresAfter(life, exitedAt) };
        resolve();
      });
    });
  }

  signal(signal: 'SIGTERM' | 'SIGKILL'): void {
    this.#child?.kill(signal);
  }

  async noteReady(readyAt: number): Promise<void> {
    if (this.#life !== undefined) this.#life = { ...this.#life, readyAt };
  }
}
