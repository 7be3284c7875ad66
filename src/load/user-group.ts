/** The users that one process plays: who has started, and what each does next. */
import { defined } from '../base/defined.ts';
import { placeName, requestName } from './scenario/request-name.ts';
import type { Scenario, Step, UserRequest } from './scenario/scenario.ts';
import { machineTime, type Asked } from './asked.ts';
import { AnswerLate, Connections, type Outcome } from './connections.ts';
import { drawStep } from './draw-step.ts';
import { everybody, type Turn } from './everybody.ts';
import { LoadUser, type Chance } from './load-user.ts';
import type { LoadPart } from './messages.ts';
import { seededRandom } from './seeded-random.ts';

/** "Try again", which those who start or end do; and how often. */
const UNAVAILABLE = 503;
const TRIES = 5;
const RETRY_PAUSE = 300;
/** For how long a user who is told to ask again later does so; ms. */
const PATIENCE = 10_000;

/** What was wrong with an answer, or that it stayed away. */
export interface Failure {
  readonly what: string;
  readonly isLate: boolean;
}

/** An answer as one user sees it. */
interface Told {
  readonly failure?: Failure;
  readonly status?: number;
  /** Seconds after which she is to ask again. */
  readonly retryAfter?: number;
  readonly losesCookie: boolean;
}

export class UserGroup {
  readonly #part: LoadPart;
  readonly #host: string;
  readonly #protocol: string;
  readonly #connections: Connections;
  readonly #users: LoadUser[] = [];
  /** Those for whom nothing of `start` has worked: they have nothing to end. */
  readonly #outside = new Set<LoadUser>();
  /** Those for whom some of it has not. */
  readonly #unfinished = new Set<LoadUser>();
  readonly #random: () => number;
  #sent = 0;
  #turn = 0;
  #isStopped = false;

  constructor(part: LoadPart) {
    this.#part = part;
    this.#host = new URL(part.url).host;
    this.#protocol = new URL(part.url).protocol;
    this.#connections = new Connections(part.url);
    this.#random = seededRandom(part.seed + part.part);
  }

  get scenario(): Scenario {
    return this.#part.scenario;
  }

  /** How many of so many users are played here. */
  shareOf(users: number): number {
    const { part, parts } = this.#part;
    return Math.floor((users + parts - 1 - part) / parts);
  }

  /** Users up to this number start who have not, also those who have tried in vain. @returns what went wrong */
  async start(users: number): Promise<string[]> {
    const { part, parts, scenario } = this.#part;
    while (this.#users.length < this.shareOf(users)) {
      const user = new LoadUser(this.#users.length * parts + part + 1, scenario, this.#protocol);
      this.#users.push(user);
      this.#unfinished.add(user);
      if (scenario.start.length > 0) this.#outside.add(user);
    }
    return everybody(
      [...this.#unfinished],
      (user) => this.#enter(user),
      () => this.#isStopped,
    );
  }

  /** Those who have started end. @returns what went wrong */
  async end(): Promise<string[]> {
    const inside = this.#users.splice(0).filter((user) => !this.#outside.has(user));
    this.#outside.clear();
    this.#unfinished.clear();
    return everybody(inside, (user) => this.#leave(user));
  }

  /** One of the first `users` does something. @returns what was wrong with the answer */
  async act(users: number): Promise<Failure | undefined> {
    const user = this.#users[Math.floor(this.#random() * this.shareOf(users))];
    return user && (await this.#ask(user, this.#nextStep(user), users)).failure;
  }

  /** The next of the first `users` does something. If she is told to ask again later, she does. */
  async actInTurn(users: number): Promise<Omit<Asked, 'due'> | undefined> {
    const user = this.#users[this.#turn % this.shareOf(users)];
    this.#turn += 1;
    if (user === undefined) return undefined;
    const step = this.#nextStep(user);
    const giveUp = machineTime() + PATIENCE;
    for (let repeated = 0; ; repeated += 1) {
      const sent = machineTime();
      const { failure, retryAfter, ...told } = await this.#ask(user, step, users);
      const answered = machineTime();
      const pause = Math.max(RETRY_PAUSE, (retryAfter ?? Infinity) * 1000);
      if (answered + pause > giveUp || this.#isStopped) {
        const problem = failure?.what;
        return {
          user: user.number,
          step: step.name,
          sent,
          answered,
          repeated,
          ...told,
          ...defined({ problem }),
        };
      }
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }

  /** Nobody else starts; those who have will end. */
  stop(): void {
    this.#isStopped = true;
  }

  abandon(): void {
    this.#connections.abandon();
  }

  close(): void {
    this.#connections.close();
  }

  #nextStep(user: LoadUser): Step {
    return drawStep(this.#part.scenario.steps, (step) => user.lacks(step) === undefined, this.#random);
  }

  /** She stops at her first problem: later ones would follow from it. */
  async #enter(user: LoadUser): Promise<Turn> {
    for (const request of this.#part.scenario.start) {
      const { failure } = await this.#askPatiently(user, request);
      if (failure !== undefined) return { problems: [failure.what], hasFailed: true };
      this.#outside.delete(user);
    }
    this.#unfinished.delete(user);
    return { problems: [], hasFailed: false };
  }

  /** A refusal, as of a session that is over, says nothing about her other requests or about other users. */
  async #leave(user: LoadUser): Promise<Turn> {
    const problems: string[] = [];
    for (const request of this.#part.scenario.end) {
      // What she never got she need not give back.
      if (user.lacks(request) !== undefined) continue;
      const { failure, status } = await this.#askPatiently(user, request);
      if (failure === undefined) continue;
      problems.push(failure.what);
      if (status === undefined || status >= 500) return { problems, hasFailed: true };
    }
    return { problems, hasFailed: false };
  }

  async #askPatiently(user: LoadUser, request: UserRequest): Promise<Told> {
    for (let attempt = 1; ; attempt += 1) {
      const told = await this.#ask(user, request, this.#users.length);
      if (told.failure === undefined || told.status !== UNAVAILABLE || attempt === TRIES) return told;
      await new Promise((resolve) => setTimeout(resolve, RETRY_PAUSE * attempt));
    }
  }

  async #ask(user: LoadUser, request: UserRequest, users: number): Promise<Told> {
    const outcome = await this.#send(user, request, users);
    const told =
      outcome instanceof Error
        ? { losesCookie: false }
        : {
            losesCookie: user.losesCookie(outcome),
            ...defined({ status: outcome.status, retryAfter: outcome.retryAfter }),
          };
    const failed = (what: string): Told => ({
      ...told,
      failure: { what: `${nameOf(request)}: ${what}`, isLate: outcome instanceof AnswerLate },
    });
    if (outcome instanceof Error) return failed(outcome.message);
    const { status } = outcome;
    const isRight = request.status === undefined ? status < 400 : status === request.status;
    if (!isRight)
      return failed(`${status}${request.status === undefined ? '' : `, expected ${request.status}`}`);
    const lacking = user.remember(request, outcome);
    return lacking === undefined ? told : failed(`the response (${status}) has no ${lacking} to keep`);
  }

  async #send(user: LoadUser, request: UserRequest, users: number): Promise<Outcome> {
    const lacking = user.lacks(request);
    if (lacking !== undefined) return new Error(`no answer has told the user ${placeName(lacking)}`);
    const message = user.message(request, this.#host, this.#chance(user.number, users));
    return new Promise((done) => this.#connections.send(message, done));
  }

  #chance(user: number, users: number): Chance {
    this.#sent += 1;
    const { part, parts, seed, scenario } = this.#part;
    // All users are in the database, whether or not they have started.
    const among = Math.max(2, Math.min(users, scenario.users.count));
    const other = 1 + ((user + Math.floor(this.#random() * (among - 1))) % among);
    return { random: this.#random, unique: `${seed}-${this.#sent * parts + part}`, other };
  }
}

function nameOf(request: UserRequest | Step): string {
  return 'name' in request ? request.name : requestName(request);
}
