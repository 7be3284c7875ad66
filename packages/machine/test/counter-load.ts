/** Users of the counting service who each send one request after another, with a record of every response. */
import { Agent } from 'node:http';
import { askAs } from '@holdfast/router/testing/load';
import { LoadLoop } from '@holdfast/testing/load-loop';

export interface Call {
  readonly user: string;
  /** ms since the epoch. */
  readonly began: number;
  /** 0 when the connection broke. */
  readonly status: number;
  readonly text: string;
  readonly retryAfter?: string;
  /** For status 200: the instance that responded, and how many of the user's calls it has counted. */
  readonly instance?: string;
  readonly calls?: number;
}

export interface CounterLoadOptions {
  readonly port: number;
  readonly users: readonly string[];
  readonly path?: string;
  /** A user's think time, in ms. */
  readonly think?: number;
}

export class CounterLoad extends LoadLoop {
  /** In the order of the answers. */
  readonly history: Call[] = [];
  readonly #agent = new Agent({ keepAlive: true });
  readonly #port: number;
  readonly #path: string;

  constructor({ port, users, path = '/', think = 5 }: CounterLoadOptions) {
    super();
    this.#port = port;
    this.#path = path;
    for (const user of users)
      this.repeat(async () => {
        this.history.push(await this.#call(user));
        await this.pause(think);
      });
  }

  override async end(): Promise<void> {
    await super.end();
    this.#agent.destroy();
  }

  /** The calls of one user. */
  of(user: string): Call[] {
    return this.history.filter((call) => call.user === user);
  }

  /** Calls that were not answered with 200. */
  get failed(): Call[] {
    return this.history.filter(({ status }) => status !== 200);
  }

  async #call(user: string): Promise<Call> {
    const began = Date.now();
    try {
      const { status, headers, body } = await askAs(this.#port, user, {
        agent: this.#agent,
        path: this.#path,
      });
      const retryAfter = headers['retry-after'];
      const about = { user, began, status, text: body, ...(retryAfter === undefined ? {} : { retryAfter }) };
      return status === 200 ? { ...about, ...(JSON.parse(body) as Pick<Call, 'instance' | 'calls'>) } : about;
    } catch (error) {
      return { user, began, status: 0, text: String(error) };
    }
  }
}

/**
 * Returns the responses that do not continue the user's previous one, because the instance or the count differs. A call
 * whose connection broke may or may not have been counted.
 */
export function breaks(calls: readonly Call[]): Call[] {
  const found: Call[] = [];
  let before: Call | undefined;
  let broken = 0;
  for (const call of calls) {
    if (call.status === 0) broken += 1;
    if (call.status !== 200) continue;
    if (before !== undefined && !goesOn(before, call, broken)) found.push(call);
    before = call;
    broken = 0;
  }
  return found;
}

function goesOn(before: Call, { instance, calls = 0 }: Call, broken: number): boolean {
  const missed = calls - (before.calls ?? 0) - 1;
  return instance === before.instance && missed >= 0 && missed <= broken;
}
