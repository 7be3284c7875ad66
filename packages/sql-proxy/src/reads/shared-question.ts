/** Lets many callers share one question to a server, without any of them getting an answer that is older than its call. */

const ignore = (): void => undefined;

export class SharedQuestion<T> {
  readonly #send: () => Promise<T>;
  #inFlight: Promise<void> | undefined;
  #next: Promise<T> | undefined;

  constructor(send: () => Promise<T>) {
    this.#send = send;
  }

  /** Only one question is in flight. Callers that arrive meanwhile share the next one, because its answer may predate them. */
  ask(): Promise<T> {
    if (this.#inFlight === undefined) return this.#start();
    this.#next ??= this.#inFlight.then(() => {
      this.#next = undefined;
      return this.#start();
    });
    return this.#next;
  }

  #start(): Promise<T> {
    const answer = this.#send();
    this.#inFlight = answer.then(ignore, ignore).then(() => {
      if (this.#next === undefined) this.#inFlight = undefined;
    });
    return answer;
  }
}
