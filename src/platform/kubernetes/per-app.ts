/** Holds state that outlives a reconciliation, by App key. */
export class PerApp<Kept> {
  readonly #make: () => Kept;
  readonly #kept = new Map<string, Kept>();

  constructor(make: () => Kept) {
    this.#make = make;
  }

  of(app: string): Kept {
    const known = this.#kept.get(app) ?? this.#make();
    this.#kept.set(app, known);
    return known;
  }

  forget(app: string): void {
    this.#kept.delete(app);
  }
}
