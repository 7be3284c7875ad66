/**
 * An open-loop HTTP load generator. Each request is recorded with the time when it was due, so a stall shows in every
 * request that it delayed.
 */
import { Agent, get, type RequestOptions } from 'node:http';

export interface Outcome {
  /** When the request was due and when it finished, in ms from `performance.now()`. */
  readonly due: number;
  readonly done: number;
  /** Unset if there was no response. */
  readonly status?: number;
}

const ANSWER_TIMEOUT_MS = 10_000;

export class SteadyLoad {
  readonly outcomes: Outcome[] = [];
  readonly #url: string;
  readonly #interval: number;
  readonly #next: () => RequestOptions;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #underWay = new Set<Promise<void>>();
  #nextDue = performance.now();
  #timer: NodeJS.Timeout;

  /** @param next returns what sets the next request apart, such as its user */
  constructor(url: string, perSecond: number, next: () => RequestOptions = () => ({})) {
    this.#url = url;
    this.#next = next;
    this.#interval = 1_000 / perSecond;
    this.#timer = setInterval(() => this.#catchUp(), 1);
  }

  /** Waits for the requests that are in flight now. */
  async answered(): Promise<void> {
    await Promise.all(this.#underWay);
  }

  /** Stops sending, and waits for the requests in flight. */
  async end(): Promise<void> {
    clearInterval(this.#timer);
    await this.answered();
    this.#agent.destroy();
  }

  #catchUp(): void {
    for (; this.#nextDue <= performance.now(); this.#nextDue += this.#interval) {
      const asked = this.#ask(this.#nextDue).finally(() => this.#underWay.delete(asked));
      this.#underWay.add(asked);
    }
  }

  #ask(due: number): Promise<void> {
    return new Promise((resolve) => {
      const note = (outcome: { status?: number }): void => {
        this.outcomes.push({ due, done: performance.now(), ...outcome });
        resolve();
      };
      const options = { ...this.#next(), agent: this.#agent, timeout: ANSWER_TIMEOUT_MS };
      const request = get(this.#url, options, (response) => {
        response.resume();
        response.on('end', () => note({ status: response.statusCode ?? 0 }));
        response.on('error', () => note({}));
      });
      request.on('timeout', () => request.destroy(new Error('no answer')));
      request.on('error', () => note({}));
    });
  }
}
