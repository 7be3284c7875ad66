/** Shows the current step of long work: in one line on a terminal, and in a line every few seconds in a log. */
import type { Target } from '@holdfast/client';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { LiveDisplay } from './live-display.ts';

/** The time between two updates, in ms. */
const TERMINAL_INTERVAL = 250;
const LOG_INTERVAL = 5_000;

export class StepProgress implements Disposable {
  readonly #context: CommandContext;
  readonly #display: LiveDisplay | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #said = new Set<string>();
  #step: string | undefined;

  constructor(context: CommandContext) {
    const { stderr } = context;
    this.#context = context;
    this.#display = stderr.isTTY ? new LiveDisplay(stderr) : undefined;
    const draw = (step = this.#step): void => {
      if (step === undefined) return;
      if (this.#display === undefined) stderr.write(`${step}\n`);
      else this.#display.draw(step);
    };
    this.#timer = setInterval(draw, stderr.isTTY ? TERMINAL_INTERVAL : LOG_INTERVAL).unref();
  }

  readonly show = (step: string): void => {
    this.#step = step;
  };

  /** Erases the line until the next step. */
  pause(): void {
    this.#step = undefined;
    this.#display?.clear();
  }

  /** Returns a target whose messages stay above the line. Each is written once. */
  targetOf(options: CommonOptions): Target {
    const notify = (text: string): void => {
      if (this.#said.has(text)) return;
      this.#said.add(text);
      if (this.#display === undefined) this.#context.stderr.write(`${text}\n`);
      else this.#display.leave(text);
    };
    return { ...targetOf(options, this.#context), notify };
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.pause();
  }
}
