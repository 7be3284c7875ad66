/** Remembers the slots that were too busy for a handoff, so that the planner leaves them alone for a while. */

const POSTPONED_MS = 10_000;

export class PostponedSlots {
  /** For each service and slot, the monotonic time in ms until which the slot is postponed. */
  readonly #until = new Map<string, Map<number, number>>();

  of(service: string): number[] {
    const now = performance.now();
    return [...(this.#until.get(service) ?? [])].filter(([, until]) => until > now).map(([slot]) => slot);
  }

  /** Postpones the slots that were requested but not moved. */
  note(service: string, asked: readonly number[], given: readonly number[]): void {
    const now = performance.now();
    const until = new Map([...(this.#until.get(service) ?? [])].filter(([, at]) => at > now));
    const moved = new Set(given);
    for (const slot of asked) if (!moved.has(slot)) until.set(slot, now + POSTPONED_MS);
    this.#until.set(service, until);
  }
}
