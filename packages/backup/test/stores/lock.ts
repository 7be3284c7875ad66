/** A lock or retention policy that covers every object of a mock. A test lets it expire. */
export class Lock {
  readonly #young = new Set<string>();

  add(key: string): void {
    this.#young.add(key);
  }

  covers(key: string): boolean {
    return this.#young.has(key);
  }

  /** Frees the objects that exist now. */
  expire(): void {
    this.#young.clear();
  }
}
