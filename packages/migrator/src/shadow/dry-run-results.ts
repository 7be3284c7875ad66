/** The results of a dry run, which can be read while it is still in progress. */

import type { DryRunStep } from './dry-run.ts';

export class DryRunResults {
  readonly #steps: DryRunStep[];
  readonly #ended = Promise.withResolvers<undefined>();
  #grown = Promise.withResolvers<undefined>();
  #isEnded = false;

  /** @param known the results that are already available */
  constructor(known: readonly DryRunStep[] = []) {
    this.#steps = [...known];
  }

  add(step: DryRunStep): void {
    this.#steps.push(step);
    this.#grown.resolve(undefined);
    this.#grown = Promise.withResolvers();
  }

  /** Signals that no more results will come. */
  end(): void {
    this.#isEnded = true;
    this.#ended.resolve(undefined);
  }

  /** Returns a step's result if it is already available. */
  known(index: number): DryRunStep | undefined {
    return this.#steps[index];
  }

  /** Waits for a step's result. Returns undefined if there will never be one. */
  async at(index: number): Promise<DryRunStep | undefined> {
    while (this.#steps[index] === undefined && !this.#isEnded)
      await Promise.race([this.#grown.promise, this.#ended.promise]);
    return this.#steps[index];
  }
}
