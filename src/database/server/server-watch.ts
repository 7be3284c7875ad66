/** Asks a server how it is: often until it answers for the first time, then every second. */
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '../../base/sleep.ts';
import type { ServerState } from './server-state.ts';

/** Pauses between questions; ms. The last is the longest that a timer takes. */
const STARTING_INTERVAL = 30;
const INTERVAL = 1_000;
const FOR_EVER = 2 ** 31 - 1;

/** Asks once whether it is ready or not. Undefined: there is nobody to ask, until the watch begins anew. */
export type Ask = (signal: AbortSignal) => Promise<ServerState | undefined>;

export class ServerWatch {
  readonly #ask: Ask;
  readonly #onChange: () => void;
  #state: ServerState = { state: 'starting' };
  #hasAnswered = false;
  #question = new AbortController();

  /** @param signal ends the questions */
  constructor(ask: Ask, onChange: () => void, signal: AbortSignal) {
    this.#ask = ask;
    this.#onChange = onChange;
    signal.addEventListener('abort', () => this.#question.abort(), { once: true });
    void this.#keepAsking(signal);
  }

  /** By its last answer. */
  get state(): ServerState {
    return this.#state;
  }

  /** It is another server now, or something else is wanted of it: what it has said does not count any more. */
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
