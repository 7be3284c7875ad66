/** An open-loop HTTP load. Each request is recorded with the time when it was due. */
import { Agent, get, type RequestOptions } from 'node:http';
import { OpenLoop } from './steady-work.ts';

export interface Outcome {
  /** When the request was due and when it finished, in ms from `performance.now()`. */
  readonly due: number;
  readonly done: number;
  /** Unset if there was no response. */
  readonly status?: number;
}

const ANSWER_TIMEOUT_MS = 10_000;

export class SteadyLoad extends OpenLoop {
  readonly outcomes: Outcome[] = [];
  readonly #url: string;
  readonly #next: () => RequestOptions;
  readonly #agent = new Agent({ keepAlive: true });

  /** @param next returns what sets the next request apart, such as its user */
  constructor(url: string, perSecond: number, next: () => RequestOptions = () => ({})) {
    super(perSecond);
    this.#url = url;
    this.#next = next;
  }

  override async end(): Promise<void> {
    await super.end();
    this.#agent.destroy();
  }

  protected override start(due: number): Promise<void> {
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
