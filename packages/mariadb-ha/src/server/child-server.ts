/** Runs MariaDB as a child of the agent. The kernel kills it when the agent exits for any reason. */
import { spawn, type ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { failuresAfter, OperationError } from '@holdfast/base';
import { corruptionIn } from '../recovery/corruption.ts';
import { diagnose } from '../programs/diagnosis.ts';
import { isRunning, type ServerCommand, type ServerProcess, type ServerRun } from './server-process.ts';

export interface ChildServerDependencies {
  readonly searchPath: string;
  /** The file descriptor of the data lock, which the server keeps open for as long as it runs. */
  readonly lock: number;
  /** Receives the server's stdout and stderr. */
  readonly output: (text: string) => void;
  readonly clock: () => number;
  /** Watches each run, and resolves with true if it has killed the server. */
  readonly watch?: (child: ChildProcess) => Promise<boolean>;
}

/** How many characters of output are kept for diagnosis. */
const keptOutput = 16_000;

export class ChildServer implements ServerProcess {
  readonly #deps: ChildServerDependencies;
  readonly #events = new EventEmitter().setMaxListeners(0);
  #child: ChildProcess | undefined;
  #killed: ChildProcess | undefined;
  #run: ServerRun | undefined;
  /** The server's log message about a corrupt page. It is kept until the data has been replaced. */
  corruption: string | undefined;
  /** How many times the server was started. */
  starts = 0;
  /** Resolves when the most recently started server has exited. */
  exited: Promise<void> = Promise.resolve();

  constructor(deps: ChildServerDependencies) {
    this.#deps = deps;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get run(): ServerRun | undefined {
    return this.#run;
  }

  /** MariaDB dies of SIGTERM only if the signal arrives before it has begun to work, so that counts as clean too. */
  get hasEndedInOrder(): boolean {
    return this.#child?.exitCode === 0 || this.#child?.signalCode === 'SIGTERM';
  }

  /** @throws OperationError if the process cannot be spawned */
  async start({ program, args }: ServerCommand): Promise<void> {
    const { searchPath, lock, output, clock } = this.#deps;
    // setpriv sets the parent-death signal and then execs mariadbd, so the pid is the server's.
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
    const { failures = 0 } = this.#run ?? {};
    this.#child = child;
    this.#run = { failures };
    void this.#deps.watch?.(child).then((wasKilled) => {
      if (wasKilled) this.#killed = child;
    });
    this.exited = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        const run = { failures, ...this.#run };
        const exitedAt = clock();
        const exit = diagnose({ code, signal, log, wasKilled: this.#killed === child });
        this.#run = { ...run, exitedAt, exit, failures: failuresAfter(run, exitedAt) };
        resolve();
        this.#events.emit('exit');
      });
    });
  }

  /** Resolves when no server is running, or the signal is aborted. Unlike a wait for `exited`, an aborted one frees its memory. */
  async untilExit(signal: AbortSignal): Promise<void> {
    if (isRunning(this.#run)) await once(this.#events, 'exit', { signal }).catch(() => undefined);
  }

  signal(signal: 'SIGTERM' | 'SIGKILL'): void {
    if (signal === 'SIGKILL') this.#killed = this.#child;
    this.#child?.kill(signal);
  }

  async noteReady(readyAt: number): Promise<void> {
    if (this.#run !== undefined) this.#run = { ...this.#run, readyAt };
  }
}
