/**
 * The interruptible pause between two reconciliations. Calling `end` before `take` skips the next pause, so no wake-up
 * is lost.
 */
export class Pause {
  #end: (() => void) | undefined;
  #isOver = false;

  end(): void {
    this.#isOver = true;
    this.#end?.();
  }

  /** Resolves after `ms`, or when `end` is called. */
  async take(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      if (this.#isOver) return resolve();
      const timer = setTimeout(resolve, ms);
      this.#end = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#end = undefined;
    this.#isOver = false;
  }
}
