/** Notifies waiting requests that a log has grown. */

interface Listener {
  readonly log: string;
  readonly wake: () => void;
}

export class GrowthNotifier {
  readonly #listeners = new Set<Listener>();

  tell(logs: readonly string[]): void {
    if (this.#listeners.size === 0) return;
    const grown = new Set(logs);
    for (const { log, wake } of this.#listeners) if (grown.has(log)) wake();
  }

  /**
   * Calls `look` until it returns `over`. After `again` it repeats immediately. After `later` it waits until the log
   * has grown since that call began, or for `pause` ms.
   */
  async watch(
    log: string,
    look: () => Promise<'again' | 'later' | 'over'>,
    pause: () => number,
  ): Promise<void> {
    for (;;) {
      const { promise: heard, resolve: wake } = Promise.withResolvers<void>();
      const listener = { log, wake };
      this.#listeners.add(listener);
      let timer: NodeJS.Timeout | undefined;
      try {
        const next = await look();
        if (next === 'over') return;
        if (next === 'later') {
          timer = setTimeout(wake, pause());
          await heard;
        }
      } finally {
        clearTimeout(timer);
        this.#listeners.delete(listener);
      }
    }
  }
}
