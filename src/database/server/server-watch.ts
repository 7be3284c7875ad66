/** Probes a server: frequently until it first responds, and then every second. */
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '../../base/sleep.ts';
import type { ServerState } from './server-state.ts';

/** The intervals between probes, in ms. The last is the longest delay that a timer supports. */
const STARTING_INTERVAL = 30;
const INTERVAL = 1_000;
const FOR_EVER = 2 ** 31 - 1;

/** Probes once. Undefined means that no server is running, and pauses probing until the watch is reset. */
export type Ask = (signal: AbortSignal) => Promise<ServerState | undefined>;

export class ServerWatch {
  readonly #ask: Ask;
  readonly #onChange: () => void;
  #state: ServerState = { state: 'starting' };
  #hasAnswered = false;
  #question = new AbortController();

  /** @param signal stops the probing */
  constructor(ask: Ask, onChange: () => void, signal: AbortSignal) {
    this.#ask = ask;
    this.#onChange = onChange;
    signal.addEventListener('abort', () => this.#question.abort(), { once: true });
    void this.#keepAsking(signal);
  }

  /** The state according to the last probe. */
  get state(): ServerState {
    return this.#state;
  }

  /** Discards earlier results, because the server was restarted or its desired settings changed. */
  beginAnew(): void {
    this.#state = { state: 'starting' };
    this.#hasAnswered = false;
    this.#question.abort();
  }

  async #keepAsking(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const question = new AbortController();
      this.#question = question;
      const answer = await this.#ask(question.signal);
      if (question.signal.aborted) continue;
      if (answer !== undefined) this.#note(answer);
      const pause = this.#hasAnswered ? INTERVAL : STARTING_INTERVAL;
      await sleep(answer === undefined ? FOR_EVER : pause, question.signal, { ref: false });
    }
  }

  #note(answer: ServerState): void {
    const before = this.#state;
    this.#hasAnswered ||= answer.state === 'ready';
    this.#state = this.#hasAnswered ? answer : { ...answer, state: 'starting' };
    if (!isDeepStrictEqual(before, this.#state)) this.#onChange();
  }
}
