/**
 * Virtual users of the notes service. Each appends numbers to its own list, and checks in every response that no
 * acknowledged number is missing.
 */
import { Agent } from 'node:http';
import { WAIT_MS } from '@holdfast/sessions/testing';
import { askAs } from '@holdfast/router/testing/load';
import { LoadLoop } from '@holdfast/testing/load-loop';

/** A rejected user retries after this many ms. */
const RETRY_MS = 200;

export interface NoteUser {
  readonly name: string;
  readonly acknowledged: number[];
}

export interface Failure {
  readonly user: string;
  /** When the request was sent and when it failed, in ms since the epoch. */
  readonly began: number;
  readonly at: number;
  /** 0 when the connection broke. */
  readonly status: number;
  readonly text: string;
}

/** The tolerance between timers and clocks, in ms. */
const CLOCKS_MS = 100;

/**
 * Returns whether a request was rejected after the longest wait, because its slot was frozen and there was no
 * controller until `until` (ms since the epoch).
 */
export function hasWaitedInVain({ status, began, at }: Failure, until: number): boolean {
  return status === 503 && began < until && at - began > WAIT_MS - CLOCKS_MS;
}

/** Returns whether a request that started after `since` (ms since the epoch) was rejected without waiting. */
export function wasTurnedAway({ status, began, at }: Failure, since: number): boolean {
  return status === 503 && began > since && at - began < WAIT_MS - CLOCKS_MS;
}

/** A response and its time, in ms since the epoch. */
export interface Answered {
  readonly user: string;
  readonly began: number;
  readonly ended: number;
}

export interface NoteLoadOptions {
  /** The default is this machine. */
  readonly host?: string;
  readonly port: number;
  readonly users: number;
  /** The think time between two requests of a user, in ms. */
  readonly think: number;
}

export class NoteLoad extends LoadLoop {
  readonly users: readonly NoteUser[];
  readonly failures: Failure[] = [];
  readonly answered: Answered[] = [];
  /** Acknowledged numbers that were missing from a later response to the same user. */
  readonly lost: string[] = [];
  #options: NoteLoadOptions;
  readonly #agent = new Agent({ keepAlive: true });
  /** The start time of each user's last successful request. */
  readonly #servedAt = new Map<string, number>();

  constructor(options: NoteLoadOptions) {
    super();
    this.#options = options;
    this.users = Array.from({ length: options.users }, (_, n) => ({ name: `user-${n}`, acknowledged: [] }));
    for (const user of this.users) this.repeat((n) => this.#append(user, n), Math.random() * options.think);
  }

  get acknowledged(): number {
    return this.users.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
  }

  override async end(): Promise<void> {
    await super.end();
    this.#agent.destroy();
  }

  /** Sends all later requests to this address. */
  goTo(host: string, port: number): void {
    this.#options = { ...this.#options, host, port };
  }

  /** Fetches every user's list once more. */
  async checkAll(): Promise<void> {
    for (const user of this.users) {
      const began = Date.now();
      const { status, body } = await this.#ask(user.name, 'GET', '/list');
      if (status === 200) this.#check(user, body);
      else this.failures.push({ user: user.name, began, at: Date.now(), status, text: body });
    }
  }

  /** Returns whether every user has had a response to a request that started after `since`. */
  isEverybodyServedSince(since: number): boolean {
    return this.users.every(({ name }) => (this.#servedAt.get(name) ?? 0) > since);
  }

  /** Returns the longest time in ms from `since` until a user who was active then got a response. */
  slowestSince(since: number): number {
    const waited = new Map<string, number>();
    for (const { user, ended } of this.answered)
      if (ended >= since && !waited.has(user)) waited.set(user, ended - since);
    return Math.max(...waited.values());
  }

  /** Returns the p99 latency in ms of the requests that started in this period. */
  p99(from: number, to: number): number {
    const sorted = this.latencies(from, to);
    return sorted[Math.floor(sorted.length * 0.99)] ?? NaN;
  }

  /** Returns the sorted latencies in ms of the requests that started in this period. */
  latencies(from: number, to: number): number[] {
    return this.answered
      .filter(({ began }) => began >= from && began < to)
      .map(({ began, ended }) => ended - began)
      .toSorted((a, b) => a - b);
  }

  async #append(user: NoteUser, n: number): Promise<void> {
    const began = Date.now();
    const { status, body } = await this.#ask(user.name, 'POST', `/append?n=${n}`);
    if (status === 200) {
      this.#check(user, body);
      user.acknowledged.push(n);
      this.#servedAt.set(user.name, began);
      this.answered.push({ user: user.name, began, ended: Date.now() });
    } else this.failures.push({ user: user.name, began, at: Date.now(), status, text: body });
    await this.pause(status === 200 ? this.#options.think : RETRY_MS);
  }

  #check({ name, acknowledged }: NoteUser, body: string): void {
    const found = new Set(JSON.parse(body) as number[]);
    for (const n of acknowledged) if (!found.has(n)) this.lost.push(`${name}: ${n}`);
  }

  async #ask(user: string, method: string, path: string): Promise<{ status: number; body: string }> {
    try {
      const { port, host } = this.#options;
      const to = host === undefined ? {} : { host };
      return await askAs(port, user, { ...to, agent: this.#agent, method, path });
    } catch (error) {
      return { status: 0, body: String(error) };
    }
  }
}
