/** The parts of an application that have a step under way: one at a time each, and a pause after one that has failed. */

/** Pause before a step that failed is tried again; ms. */
const RETRY_AFTER = 1_000;

export interface WorkListener {
  /** The part is at work until this resolves. */
  failed(part: string, error: unknown): Promise<void>;
  ended(): void;
}

export class PartsAtWork {
  readonly #listener: WorkListener;
  readonly #underWay = new Map<string, Promise<void>>();
  /** When a part whose step failed may be tried again; ms since the epoch. */
  readonly #notBefore = new Map<string, number>();
  /** Their steps ended after the last observation began, which may show them as they were before. */
  readonly #unobserved = new Set<string>();

  constructor(listener: WorkListener) {
    this.#listener = listener;
  }

  get parts(): readonly string[] {
    return [...this.#underWay.keys()];
  }

  /** An observation begins, which shows what every step has done that has ended by now. */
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

  /** Resolves when every step that is under way has ended. */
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
