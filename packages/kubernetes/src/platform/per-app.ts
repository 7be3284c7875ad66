/** Holds state that outlives a reconciliation, by App key. */
export class PerApp<Kept> {
  readonly #make: () => Kept;
  readonly #kept = new Map<string, Kept>();

  constructor(make: () => Kept) {
    this.#make = make;
  }

  of(app: string): Kept {
    return this.#kept.getOrInsertComputed(app, () => this.#make());
  }

  forget(app: string): void {
    this.#kept.delete(app);
  }
}
