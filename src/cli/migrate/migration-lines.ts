/** What `migrate run` prints while it is at work: a line for each file, and for a statement only once it takes long. */
import { describeProgress, type MigrationProgress } from '../../migration/progress.ts';

/** After this time a statement is told, in ms. */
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
