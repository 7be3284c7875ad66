/** Tracks WebSockets and event streams. A handoff closes them instead of waiting, and their clients reconnect. */
export class OpenStreams {
  readonly #bySlot = new Map<number, Set<() => void>>();

  /** Registers a stream, whose `close` is called at most once. Call the returned function if it ends by itself. */
  add(slot: number, close: () => void): () => void {
    const streams = this.#bySlot.get(slot) ?? new Set();
    streams.add(close);
    this.#bySlot.set(slot, streams);
    return () => {
      streams.delete(close);
      if (streams.size === 0 && this.#bySlot.get(slot) === streams) this.#bySlot.delete(slot);
    };
  }

  close(slots: readonly number[]): void {
    for (const slot of slots) {
      const streams = this.#bySlot.get(slot);
      this.#bySlot.delete(slot);
      for (const close of streams ?? []) close();
    }
  }

  closeWhere(isAway: (slot: number) => boolean): void {
    this.close([...this.#bySlot.keys()].filter(isAway));
  }
}
