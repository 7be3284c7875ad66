/** Probes a server: frequently until it first responds, and then every second. */
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '@holdfast/base';
import { usualPause, type PollPause } from './idle-polling.ts';
import type { ServerState } from './server-state.ts';

/** The intervals between probes, in ms. The last is the longest delay that a timer supports. */
const STARTING_INTERVAL = 30;
const INTERVAL = 1_000;
const FOREVER = 2 ** 31 - 1;

/** Probes once. Undefined means that no server is running, and pauses probing until the watch is reset. */
export type ServerProbe = (signal: AbortSignal) => Promise<ServerState | undefined>;

export class ServerWatch {
  readonly #probe: ServerProbe;
  readonly #signal: AbortSignal;
  readonly #onChange: () => void;
  readonly #pauseOfReady: PollPause;
  #state: ServerState = { state: 'starting' };
  #hasResponded = false;
  #probed: PromiseWithResolvers<void> | undefined;
  #currentProbe = new AbortController();

  /** @param signal stops the probing */
  constructor(
    probe: ServerProbe,
    onChange: () => void,
    signal: AbortSignal,
    pauseOfReady: PollPause = usualPause,
  ) {
    this.#pauseOfReady = pauseOfReady;
    this.#probe = probe;
    this.#onChange = onChange;
    signal.addEventListener('abort', () => this.#currentProbe.abort(), { once: true });
    this.#signal = signal;
    void this.#keepProbing(signal).then(() => this.#probed?.resolve());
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

  /** Resolves when `state` is up to date. That of a starting server always is. */
  probeNow(): Promise<void> {
    if (this.#state.state === 'starting' || this.#signal.aborted) return Promise.resolve();
    this.#probed ??= Promise.withResolvers();
    const probed = this.#probed;
    this.#currentProbe.abort();
    return probed.promise;
  }

  async #keepProbing(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const attempt = new AbortController();
      this.#currentProbe = attempt;
      const answer = await this.#probe(attempt.signal);
      if (attempt.signal.aborted) continue;
      if (answer !== undefined) this.#note(answer);
      this.#probed?.resolve();
      this.#probed = undefined;
      if (answer !== undefined && this.#hasResponded) await this.#pause(attempt.signal);
      else await sleep(answer === undefined ? FOREVER : STARTING_INTERVAL, attempt.signal, { ref: false });
    }
  }

  async #pause(signal: AbortSignal): Promise<void> {
    const pause = this.#state.state === 'ready' ? this.#pauseOfReady : usualPause;
    await sleep(...pause(INTERVAL, signal), { ref: false });
  }

  #note(answer: ServerState): void {
    const before = this.#state;
    this.#hasResponded ||= answer.state === 'ready';
    this.#state = this.#hasResponded ? answer : { ...answer, state: 'starting' };
    if (!isDeepStrictEqual(before, this.#state)) this.#onChange();
  }
}
