/** Decides when the state of a session that stays on its server is read again, so that a crash need not close it. */
import type { SessionState } from './state/session-state.ts';

/** A session counts as idle after this many ms without a command, and is read at most once in `between`. */
const TIMING = { idle: 50, between: 1_000 } as const;

export interface IdleReadsOptions {
  readonly state: () => SessionState;
  /** Resolves to whether the schema has code that any statement may run, and that may leave state. */
  readonly hasHidingCode: () => Promise<boolean>;
  readonly onDue: () => void;
  readonly clock: () => number;
}

export class IdleReads {
  readonly #options: IdleReadsOptions;
  #timer: NodeJS.Timeout | undefined;
  #readAt = -Infinity;
  #isDue = false;

  constructor(options: IdleReadsOptions) {
    this.#options = options;
  }

  onCommandEnd(): void {
    this.#isDue = false;
    this.#timer = this.#timer?.refresh() ?? setTimeout(() => void this.#onIdle(), TIMING.idle).unref();
  }

  /** Returns whether to read now. A long log does not wait for an idle period, or it would fill up. */
  take(): boolean {
    const { settings, isInTransaction } = this.#options.state();
    const isDue = this.#isDue || (settings.isLong && this.#options.clock() - this.#readAt > TIMING.idle);
    if (!isDue || isInTransaction) return false;
    this.#isDue = false;
    this.#readAt = this.#options.clock();
    return true;
  }

  async #onIdle(): Promise<void> {
    const { state, hasHidingCode, onDue } = this.#options;
    if (!state().hasRun || state().isInTransaction) return;
    if (this.#options.clock() - this.#readAt < TIMING.between) {
      this.#timer?.refresh();
      return;
    }
    const isSuspect = state().knowledge !== 'exact' || state().held !== undefined;
    this.#isDue = isSuspect || (await hasHidingCode());
    if (this.#isDue) onDue();
  }

  close(): void {
    clearTimeout(this.#timer);
  }
}
