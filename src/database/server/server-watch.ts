/** Probes a server: frequently until it first responds, and then every second. */
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '../../base/sleep.ts';
import type { ServerState } from './server-state.ts';

/** The intervals between probes, in ms. The last is the longest delay that a timer supports. */
const STARTING_INTERVAL = 30;
const INTERVAL = 1_000;
const FOREVER = 2 ** 31 - 1;

/** Probes once. Undefined means that no server is running, and pauses probing until the watch is reset. */
export type ServerProbe = (signal: AbortSignal) => Promise<ServerState | undefined>;

export class ServerWatch {
  readonly #probe: ServerProbe;
  readonly #onChange: () => void;
  #state: ServerState = { state: 'starting' };
  #hasResponded = false;
  #currentProbe = new AbortController();

  /** @param signal stops the probing */
  constructor(probe: ServerProbe, onChange: () => void, signal: AbortSignal) {
    this.#probe = probe;
    this.#onChange = onChange;
    signal.addEventListener('abort', () => this.#currentProbe.abort(), { once: true });
    void this.#keepProbing(signal);
  }

  /** The state according to the last probe. */
  get state(): ServerState {
    return this.#state;
  }

  /** Discards earlier results, because the server was restarted or its desired settings changed. */
  reset(): void {
    this.#state = { state: 'starting' };
    this.#hasResponded = false;
    this.#currentProbe.abort();
  }

  async #keepProbing(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const attempt = new AbortController();
      this.#currentProbe = attempt;
      const answer = await this.#probe(attempt.signal);
      if (attempt.signal.aborted) continue;
      if (answer !== undefined) this.#note(answer);
      const pause = this.#hasResponded ? INTERVAL : STARTING_INTERVAL;
      await sleep(answer === undefined ? FOREVER : pause, attempt.signal, { ref: false });
    }
  }

  #note(answer: ServerState): void {
    const before = this.#state;
    this.#hasResponded ||= answer.state === 'ready';
    this.#state = this.#hasResponded ? answer : { ...answer, state: 'starting' };
    if (!isDeepStrictEqual(before, this.#state)) this.#onChange();
  }
}
