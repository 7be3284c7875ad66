/**
 * The controller's watchdog is a shell that waits for a line after each few reconciliations. When none comes it runs `holdfast watchdog`, which
 * examines the controller. A shell needs a fiftieth of Node's memory, and ends with the controller's pipe, however that exits.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { sleep } from '@holdfast/base';
import { killedText, silenceText, threadsWithChildren, untilHung } from '@holdfast/base/liveness';
import { ownProgram, signalProcess } from '@holdfast/base/processes';
import { PROCESSES } from '@holdfast/engine/status';

/** The least time between two equal lines, in ms, and the time without one after which the controller is examined, in seconds. */
const BEAT_INTERVAL = 5_000;
const SILENT_SECONDS = 15;
/** A watchdog that cannot run is not tried more often, in ms. */
const RESTART_DELAY = 5_000;

/** It confirms each line. 124 is the exit code of timeout(1) when the time is up, and an empty line is the end of the pipe. */
const SCRIPT = `while line=$(timeout ${SILENT_SECONDS} head -n 1); code=$?; [ -n "$line" ] || [ $code = 124 ]; do
  if [ -n "$line" ]; then version=$line; echo; else "$@" "$version" </dev/null >&2; fi
done`;

export class Watchdog {
  readonly #file: string;
  readonly #report: (text: string) => void;
  #input: Socket | undefined;
  #sent = { version: '', at: -Infinity };
  #confirmation: PromiseWithResolvers<void> | undefined;
  /** Set while the watchdog does not respond. */
  problem: string | undefined;

  /** @param file the path of `holdfast.yaml` */
  constructor(file: string, report: (text: string) => void) {
    this.#file = file;
    this.#report = report;
  }

  /** Says that a reconciliation has ended. @param version what a successor must resolve the file to */
  beat(version: string): void {
    if (version === this.#sent.version && performance.now() - this.#sent.at < BEAT_INTERVAL) return;
    this.#sent = { version, at: performance.now() };
    this.#confirmation ??= Promise.withResolvers();
    this.#input?.write(`${version}\n`);
  }

  /** Keeps a watchdog running until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const why = await this.#runOnce(signal);
      this.problem = undefined;
      if (!signal.aborted) this.#report(why);
      await sleep(RESTART_DELAY, signal, { ref: false });
    }
  }

  /** @returns why it has ended */
  async #runOnce(signal: AbortSignal): Promise<string> {
    const { title } = PROCESSES.watchdog;
    const command = [process.execPath, ownProgram, 'watchdog', '--app', this.#file];
    // In a session of its own, it is not stopped together with the controller.
    const child = spawn('/bin/sh', ['-c', SCRIPT, 'holdfast-watchdog', ...command], {
      cwd: '/',
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const exited = new AbortController();
    const exit = once(child, 'exit').then(([code, name]) => String(name ?? `exit code ${code}`), String);
    void exit.then(() => exited.abort());
    const { pid } = child;
    if (pid === undefined) return `${title} could not be started: ${await exit}`;
    child.stdout.on('data', () => this.#confirmed());
    this.#input = (child.stdin as Socket).on('error', () => undefined);
    const { version } = this.#sent;
    this.#sent = { version: '', at: -Infinity };
    if (version !== '') this.beat(version);
    const cause = await untilHung(
      {
        probe: async () => this.#confirmation?.promise,
        threads: () => threadsWithChildren(pid),
        onSilence: (reported) => (this.problem = reported && silenceText(title, reported)),
      },
      AbortSignal.any([signal, exited.signal]),
    );
    if (!exited.signal.aborted) signalProcess(-pid, 'SIGKILL');
    child.stdin.destroy();
    child.stdout.destroy();
    return cause === undefined
      ? `${title} has exited (${await exit}), and is started again`
      : killedText(title, cause);
  }

  #confirmed(): void {
    this.#confirmation?.resolve();
    this.#confirmation = undefined;
  }
}
