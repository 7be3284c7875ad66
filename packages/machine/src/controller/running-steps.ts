/** Tracks the steps in progress. Each component runs one step at a time, and pauses after a failed one. */

/** The pause before a failed step is retried, in ms. */
const RETRY_AFTER = 1_000;

export interface StepListener {
  /** The component counts as busy until this resolves. */
  failed(part: string, error: unknown): Promise<void>;
  ended(): void;
}

export class RunningSteps {
  readonly #listener: StepListener;
  readonly #underWay = new Map<string, Promise<void>>();
  /** The earliest retry of each component whose step has failed, in ms since the epoch. */
  readonly #notBefore = new Map<string, number>();
  /**
   * Components whose step ended after the last observation began. That observation may still show their earlier state.
   */
  readonly #unobserved = new Set<string>();

  constructor(listener: StepListener) {
    this.#listener = listener;
  }

  get parts(): readonly string[] {
    return [...this.#underWay.keys()];
  }

  /** Marks the start of an observation, which will reflect every step that has ended by now. */
  observe(): void {
    this.#unobserved.clear();
  }

  mayBegin(part: string): boolean {
    if (this.#underWay.has(part) || this.#unobserved.has(part)) return false;
    return Date.now() >= (this.#notBefore.get(part) ?? 0);
  }

  begin(part: string, step: () => Promise<void>): void {
    this.#underWay.set(part, this.#carryOut(part, step));
  }

  /** Resolves when every step in progress has ended. */
  async rest(): Promise<void> {
    await Promise.allSettled(this.#underWay.values());
  }

  async #carryOut(part: string, step: () => Promise<void>): Promise<void> {
    try {
      await step();
      this.#notBefore.delete(part);
    } catch (error) {
      this.#notBefore.set(part, Date.now() + RETRY_AFTER);
      await this.#listener.failed(part, error);
    } finally {
      this.#underWay.delete(part);
      this.#unobserved.add(part);
      this.#listener.ended();
    }
  }
}
