/** Prints the progress of `migrate run`: a line for each file, and one for a statement only if it is slow. */
import { describeProgress, type MigrationProgress } from '@holdfast/migrator';

/** A statement is printed once it has run for this many ms. */
const longMs = 1_000;

export class MigrationLines implements Disposable {
  readonly #print: (line: string) => void;
  #timer: NodeJS.Timeout | undefined;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  readonly tell = (event: MigrationProgress): void => {
    clearTimeout(this.#timer);
    const line = describeProgress(event);
    if (event.kind !== 'statement') this.#print(line);
    else this.#timer = setTimeout(() => this.#print(line), longMs).unref();
  };

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
  }
}
