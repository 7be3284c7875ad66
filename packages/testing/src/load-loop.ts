/** The loop of every load in the tests: clients that each repeat a step until the load ends. It shares no code with the product's load. */
import { setTimeout as delay } from 'node:timers/promises';

export class LoadLoop implements AsyncDisposable {
  readonly #over = new AbortController();
  readonly #clients: Promise<void>[] = [];

  /** Waits for the steps that are under way. */
  async end(): Promise<void> {
    this.#over.abort();
    await Promise.all(this.#clients);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }

  protected get isOver(): boolean {
    return this.#over.signal.aborted;
  }

  /** Starts one client, after `offset` ms. Its step gets the number of the round, from 0. */
  protected repeat(step: (round: number) => Promise<unknown>, offset = 0): void {
    const client = async (): Promise<void> => {
      if (offset > 0) await this.pause(offset);
      for (let round = 0; !this.isOver; round += 1) await step(round);
    };
    this.#clients.push(client());
  }

  /** Waits for `ms`, or until the load ends. */
  protected async pause(ms: number): Promise<void> {
    // With the signal itself, a thousand clients would all be its listeners.
    await delay(ms, undefined, { signal: AbortSignal.any([this.#over.signal]) }).catch(() => undefined);
  }
}
