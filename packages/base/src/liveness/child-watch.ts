/** Kills the children of a process that hang, and remembers those that do not respond. Whoever has started a child starts the next. */
import type { ChildProcess } from 'node:child_process';
import type { Log } from '../log.ts';
import { signalProcess } from '../process-identity.ts';
import { HANG_TIMING, untilHung, type HangTiming, type WatchedProcess } from './hang-watch.ts';
import { killedText, silenceText } from './silence-text.ts';
import { threadsWithChildren } from './thread-activity.ts';

export class ChildWatch {
  readonly #log: Log;
  readonly #timing: HangTiming;
  readonly #silent = new Map<string, string>();

  constructor(log: Log, timing: HangTiming = HANG_TIMING) {
    this.#log = log;
    this.#timing = timing;
  }

  /** A sentence about each child that does not respond. */
  get problems(): string[] {
    return [...this.#silent.values()];
  }

  isSilent(title: string): boolean {
    return this.#silent.has(title);
  }

  /**
   * Resolves with false when the child has exited, and with true when it was killed.
   * @param title names the child in messages
   */
  async watch(title: string, child: ChildProcess, probe: WatchedProcess['probe']): Promise<boolean> {
    const { pid } = child;
    if (pid === undefined) return false;
    const exited = new AbortController();
    child.once('exit', () => exited.abort());
    const onSilence = (cause: string | undefined): void => {
      if (cause === undefined) this.#silent.delete(title);
      else this.#silent.set(title, silenceText(title, cause));
      this.#log(this.#silent.get(title) ?? `${title} responds again`, cause === undefined ? 'info' : 'warn');
    };
    const threads: WatchedProcess['threads'] = () => threadsWithChildren(pid);
    const cause = await untilHung({ probe, threads, onSilence }, exited.signal, this.#timing);
    this.#silent.delete(title);
    if (cause === undefined || exited.signal.aborted) return false;
    this.#log(killedText(title, cause), 'error');
    // A worker that hangs would outlive its master, and keep its ports.
    for (const { id, isMain } of threads().toReversed()) if (isMain) signalProcess(id, 'SIGKILL');
    return true;
  }
}
