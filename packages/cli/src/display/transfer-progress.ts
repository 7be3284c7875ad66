/** Shows how far a dump or an import has come: in one line on a terminal, and in a line every few seconds in a log. */
import { duration, megabytes } from '@holdfast/base/text';
import { LiveDisplay } from './live-display.ts';

/** The time between two updates, in ms. */
const TERMINAL_INTERVAL = 250;
const LOG_INTERVAL = 5_000;

/** @param total the size in bytes, if it is known */
export function progressLine(bytes: number, total: number | undefined, elapsedMs: number): string {
  const speed = `${megabytes((bytes / elapsedMs) * 1000)}/s`;
  if (total === undefined) return `${megabytes(bytes)}, ${speed}`;
  if (bytes >= total) return `${megabytes(total)} read, finishing`;
  const left = duration(((total - bytes) / bytes) * elapsedMs);
  return `${megabytes(bytes)} of ${megabytes(total)} (${Math.floor((bytes / total) * 100)} %), ${speed}, about ${left} left`;
}

export class TransferProgress implements Disposable {
  bytes = 0;
  readonly #stream: NodeJS.WriteStream;
  readonly #display: LiveDisplay | undefined;
  readonly #timer: NodeJS.Timeout;

  constructor(stream: NodeJS.WriteStream, verb: string, total?: number) {
    const began = performance.now();
    this.#stream = stream;
    this.#display = stream.isTTY ? new LiveDisplay(stream) : undefined;
    const show = (): void => {
      if (this.bytes === 0) return;
      const line = `${verb}: ${progressLine(this.bytes, total, performance.now() - began)}`;
      if (this.#display === undefined) this.say(line);
      else this.#display.draw(line);
    };
    this.#timer = setInterval(show, stream.isTTY ? TERMINAL_INTERVAL : LOG_INTERVAL).unref();
  }

  /** Writes a line that stays. */
  readonly say = (text: string): void => {
    if (this.#display === undefined) this.#stream.write(`${text}\n`);
    else this.#display.leave(text);
  };

  /** Stops the updates and erases the line. */
  end(): void {
    clearInterval(this.#timer);
    this.#display?.clear();
  }

  [Symbol.dispose](): void {
    this.end();
  }
}
