/** Follows one container's log across restarts and broken connections. */
import { sleep } from '@holdfast/base';
import { lines } from '@holdfast/base/files';
import type { LogLine } from '@holdfast/client';
import { KubeApiError, type KubeClient } from '@holdfast/kube';
import { logPath, stampedLine, type LogSource } from './log-source.ts';

export interface TailOptions {
  /** Returns the container's current state, or undefined once its pod is gone. */
  readonly find: () => LogSource | undefined;
  /** How many existing lines to start with. The default is all of them. */
  readonly tailLines: number | undefined;
  /** The timestamp of the last line that has been read already. */
  readonly after?: string | undefined;
  readonly onLine: (line: LogLine) => void;
  readonly onError: (error: unknown) => void;
}

/** The pause before reconnecting after the log stream has ended, in ms. */
const PAUSE = 500;

export class ContainerTail {
  readonly #client: KubeClient;
  readonly #options: TailOptions;
  /** The timestamp of the last line seen. It removes duplicates, because `sinceTime` has a resolution of one second. */
  #last: string;

  constructor(client: KubeClient, options: TailOptions) {
    this.#client = client;
    this.#options = options;
    this.#last = options.after ?? '';
  }

  /** Follows until the pod is gone or the signal is aborted. It never rejects. */
  async follow(signal: AbortSignal): Promise<void> {
    const { find } = this.#options;
    let isRead = false;
    for (let source = find(); source !== undefined && !signal.aborted; source = find()) {
      // A terminated container is read once more, in case it wrote something after the last read.
      if (source.running || !isRead) await this.read(source, signal);
      isRead = !source.running;
      await sleep(PAUSE, signal);
    }
  }

  /** Reads on until the container exits or the connection breaks. It never rejects. */
  async read(source: LogSource, signal: AbortSignal): Promise<void> {
    const path = logPath(source, { follow: 'true', timestamps: 'true', ...this.#from() });
    try {
      for await (const line of lines(this.#client.stream(path, signal)))
        if (line !== '') this.#emitLine(source.id, line);
    } catch (error) {
      if (!signal.aborted && !isRestarting(error)) this.#options.onError(error);
    }
  }

  #from(): Record<string, string> {
    const { tailLines } = this.#options;
    if (this.#last !== '') return { sinceTime: `${this.#last.slice(0, 19)}Z` };
    return tailLines === undefined ? {} : { tailLines: String(tailLines) };
  }

  #emitLine(id: string, line: string): void {
    const { at, text } = stampedLine(line);
    if (at !== '' && at <= this.#last) return;
    if (at !== '') this.#last = at;
    this.#options.onLine({ id, text });
  }
}

/** Whether the container is being removed or has not restarted yet. */
function isRestarting(error: unknown): boolean {
  return error instanceof KubeApiError && (error.code === 400 || error.code === 404);
}
