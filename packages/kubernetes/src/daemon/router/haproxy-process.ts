/** Runs HAProxy as a child of the router process. It exits with its parent, and its output goes to the router's log. */
import { spawn, type ChildProcess } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import type { Log, LogLevel } from '@holdfast/base';
import { ChildWatch, masterSocket, masterSocketArguments, probeHaproxy } from '@holdfast/base/liveness';
import { requireProgram } from '@holdfast/base/processes';
import { PROCESSES } from '@holdfast/engine/status';
import { haproxyArguments } from '@holdfast/router/config';

export interface HaproxyProcessOptions {
  /** The folder with its maps. */
  readonly folder: string;
  readonly config: string;
  /** The router's peer name. */
  readonly name: string;
  readonly searchPath: string;
  /** The path of its runtime socket. */
  readonly socket: string;
}

/** How long HAProxy may take to exit after SIGTERM, in ms. */
const STOP_TIMEOUT_MS = 3_000;
const MASTER = 'router';

export class HaproxyProcess {
  /** Kills an HAProxy that hangs. */
  readonly hangs: ChildWatch;
  readonly #options: HaproxyProcessOptions;
  readonly #log: Log;
  #child: ChildProcess | undefined;
  #ended: Promise<void> = Promise.resolve();

  constructor(options: HaproxyProcessOptions, log: Log) {
    this.#options = options;
    this.#log = log;
    this.hangs = new ChildWatch(log);
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** Resolves when the most recently started process has exited. */
  get ended(): Promise<void> {
    return this.#ended;
  }

  /**
   * Starts HAProxy from its files. It gets SIGTERM when this process dies.
   * @throws UserError when it is not installed
   */
  start(): void {
    const { folder, config, name, searchPath } = this.#options;
    const program = requireProgram('haproxy', searchPath);
    // The kernel signals HAProxy when its parent dies.
    const args = [
      '--pdeathsig',
      'TERM',
      '--',
      program,
      ...haproxyArguments(config, name),
      ...masterSocketArguments(MASTER),
    ];
    const child = spawn('setpriv', args, {
      cwd: folder,
      // Standard output has only the access log, which is JSON already and need not pass through this process.
      stdio: ['ignore', 'inherit', 'pipe'],
      env: { PATH: searchPath },
    });
    createInterface(child.stderr).on('line', (line) => this.#log(line, levelOf(line)));
    this.#child = child;
    const sockets = [this.#options.socket, masterSocket(MASTER, child.pid ?? 0)];
    void this.hangs.watch(PROCESSES.router.title, child, (signal) => probeHaproxy(sockets, signal));
    this.#ended = new Promise((resolve) => {
      const over = (how: string): void => {
        if (this.#child !== child) return;
        this.#child = undefined;
        this.#log(`HAProxy exited: ${how}`, how === 'code 0' ? 'info' : 'warn');
        resolve();
      };
      child.once('error', (error) => over(error.message));
      child.once('exit', (code, signal) => over(signal ?? `code ${code}`));
    });
  }

  /** Returns the number of workers. It is more than one while a replaced worker is still finishing requests. */
  async workers(): Promise<number> {
    const pid = this.#child?.pid;
    if (pid === undefined) return 0;
    // The file is missing if the process has just exited.
    const children = await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8').catch(() => '');
    return children.split(' ').filter((child) => child !== '').length;
  }

  /** Signals the master process. */
  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** Stops accepting connections, and lets requests in flight finish for at most `patience` ms. */
  async finish(patience: number, hurry: AbortSignal): Promise<void> {
    this.signal('SIGUSR1');
    await this.#endedWithin(patience, hurry);
    this.signal('SIGTERM');
    await this.#endedWithin(STOP_TIMEOUT_MS);
    this.signal('SIGKILL');
    await this.#ended;
  }

  async #endedWithin(time: number, hurry?: AbortSignal): Promise<void> {
    if (!this.isRunning || hurry?.aborted === true) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, time);
    hurry?.addEventListener('abort', () => resolve(), { once: true });
    await Promise.race([this.#ended, promise]);
    clearTimeout(timer);
  }
}

/** HAProxy prefixes each line with its severity, but also uses `[WARNING]` for routine events such as a reload. */
function levelOf(line: string): LogLevel {
  return line.startsWith('[ALERT]') ? 'error' : 'info';
}
