/** The virtual users of one load generator process: logs them in and out, and sends their requests. */
import { defined, seededRandom } from '@holdfast/base';
import type { LoadPart } from '../messages.ts';
import { machineTime, type RequestRecord } from '../request-record.ts';
import { placeholderName, requestName } from '../scenario/request-name.ts';
import type { Scenario, Step, UserRequest } from '../scenario/scenario.ts';
import { Connections, ResponseTimeout, type RequestOutcome } from './connections.ts';
import { pageAssets, type AssetStep } from './page-assets.ts';
import { VirtualUser, type Chance } from './virtual-user.ts';

const OK = 200;
/** Login and logout requests are retried on this status, this often and with this growing pause in ms. */
const UNAVAILABLE = 503;
const TRIES = 5;
const RETRY_PAUSE = 300;
/** How long a user keeps retrying after Retry-After responses, in ms. */
const PATIENCE = 10_000;

/** A wrong or missing response. */
export interface Failure {
  readonly what: string;
  readonly isLate: boolean;
}

/** A response as one user sees it. */
interface SeenResponse {
  readonly failure?: Failure;
  readonly status?: number;
  /** The response's Retry-After, in seconds. */
  readonly retryAfter?: number;
  readonly losesCookie: boolean;
  /** The scripts and styles of a page. */
  readonly assets?: readonly AssetStep[];
}

/** What a browser takes a response for. A capacity test sends only the scenario's own requests, and needs neither. */
type BrowserUse = 'page' | 'asset';

/** How many users one process handles at once. */
const AT_ONCE = 16;
/** After this many failures the remaining users are skipped, because each might wait for a timeout. */
const MOST_FAILURES = 5;
/** This many distinct problems are reported. */
const MOST_PROBLEMS = 5;

interface UserResult {
  readonly problems: readonly string[];
  /** The failure is likely to affect the other users too. */
  readonly hasFailed: boolean;
}

export class UserGroup {
  readonly #part: LoadPart;
  readonly #host: string;
  readonly #protocol: string;
  readonly #connections: Connections;
  readonly #users: VirtualUser[] = [];
  /** The users for whom no `start` request has succeeded, and who therefore need no logout. */
  readonly #outside = new Set<VirtualUser>();
  /** The users for whom some `start` request has yet to succeed. */
  readonly #unfinished = new Set<VirtualUser>();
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

  /** Returns how many of `users` users run in this process. */
  shareOf(users: number): number {
    const { part, parts } = this.#part;
    return Math.floor((users + parts - 1 - part) / parts);
  }

  /**
   * Starts the users up to this number, and retries those that have failed before.
   * @returns the problems
   */
  async start(users: number): Promise<string[]> {
    const { part, parts, scenario } = this.#part;
    while (this.#users.length < this.shareOf(users)) {
      const user = new VirtualUser(this.#users.length * parts + part + 1, scenario, this.#protocol);
      this.#users.push(user);
      this.#unfinished.add(user);
      if (scenario.start.length > 0) this.#outside.add(user);
    }
    return forEachUser(
      [...this.#unfinished],
      (user) => this.#enter(user),
      () => this.#isStopped,
    );
  }

  /**
   * Sends the `end` requests of every started user.
   * @returns the problems
   */
  async end(): Promise<string[]> {
    const inside = this.#users.splice(0).filter((user) => !this.#outside.has(user));
    this.#outside.clear();
    this.#unfinished.clear();
    return forEachUser(inside, (user) => this.#leave(user));
  }

  /**
   * Sends a request as a random one of the first `users` users.
   * @returns what was wrong with the response
   */
  async act(users: number): Promise<Failure | undefined> {
    const user = this.#users[Math.floor(this.#random() * this.shareOf(users))];
    return user && (await this.#ask(user, this.#nextStep(user), users)).failure;
  }

  /**
   * Sends a request as the next of the first `users` users. If it returns a page, they then load its scripts and styles.
   * @param due when it was scheduled, in ms of `machineTime`
   */
  async actInTurn(users: number, due = machineTime()): Promise<RequestRecord[]> {
    const user = this.#users[this.#turn % this.shareOf(users)];
    this.#turn += 1;
    if (user === undefined) return [];
    const { assets = [], ...own } = await this.#record(user, this.#nextStep(user), users, 'page');
    const loading = assets
      .filter(({ target }) => user.needsAsset(target, own.answered))
      .map(async (asset): Promise<RequestRecord> => {
        const record = await this.#record(user, asset, users, 'asset');
        return { ...record, due: own.answered, isAsset: true };
      });
    return [{ ...own, due }, ...(await Promise.all(loading))];
  }

  /** Sends a request, and retries it after a Retry-After response. */
  async #record(
    user: VirtualUser,
    step: Step,
    users: number,
    use: BrowserUse,
  ): Promise<Omit<RequestRecord, 'due'> & Pick<SeenResponse, 'assets'>> {
    const giveUp = machineTime() + PATIENCE;
    for (let repeated = 0; ; repeated += 1) {
      const sent = machineTime();
      const { failure, retryAfter, ...outcome } = await this.#ask(user, step, users, use);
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
          ...outcome,
          ...defined({ problem }),
        };
      }
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }

  /** Starts no further users. Those that have started are still logged out. */
  stop(): void {
    this.#isStopped = true;
  }

  abandon(): void {
    this.#connections.abandon();
  }

  close(): void {
    this.#connections.close();
  }

  #nextStep(user: VirtualUser): Step {
    return drawStep(this.#part.scenario.steps, (step) => user.lacks(step) === undefined, this.#random);
  }

  /** A user stops at the first problem, because later ones would only follow from it. */
  async #enter(user: VirtualUser): Promise<UserResult> {
    for (const request of this.#part.scenario.start) {
      const { failure } = await this.#askPatiently(user, request);
      if (failure !== undefined) return { problems: [failure.what], hasFailed: true };
      this.#outside.delete(user);
    }
    this.#unfinished.delete(user);
    return { problems: [], hasFailed: false };
  }

  /** A 4xx response, as for an expired session, says nothing about the user's other requests or about other users. */
  async #leave(user: VirtualUser): Promise<UserResult> {
    const problems: string[] = [];
    for (const request of this.#part.scenario.end) {
      // A user who never got a value has nothing to give back.
      if (user.lacks(request) !== undefined) continue;
      const { failure, status } = await this.#askPatiently(user, request);
      if (failure === undefined) continue;
      problems.push(failure.what);
      if (status === undefined || status >= 500) return { problems, hasFailed: true };
    }
    return { problems, hasFailed: false };
  }

  async #askPatiently(user: VirtualUser, request: UserRequest): Promise<SeenResponse> {
    for (let attempt = 1; ; attempt += 1) {
      const response = await this.#ask(user, request, this.#users.length);
      if (response.failure === undefined || response.status !== UNAVAILABLE || attempt === TRIES)
        return response;
      await new Promise((resolve) => setTimeout(resolve, RETRY_PAUSE * attempt));
    }
  }

  async #ask(
    user: VirtualUser,
    request: UserRequest,
    users: number,
    use?: BrowserUse,
  ): Promise<SeenResponse> {
    const lacking = user.lacks(request);
    if (lacking !== undefined)
      return seenResponse(user, request, new Error(`no response has supplied ${placeholderName(lacking)}`));
    const message = user.message(request, this.#host, this.#chance(user.number, users));
    const outcome = await new Promise<RequestOutcome>((done) =>
      this.#connections.send(use === undefined ? message : { ...message, wantsPage: true }, done),
    );
    const seen = seenResponse(user, request, outcome);
    if (outcome instanceof Error || outcome.isPage !== true || outcome.status !== OK) return seen;
    if (use === 'page') return { ...seen, assets: pageAssets(outcome.body, request, message.bytes) };
    // A single-page application returns its page for every path that it does not know.
    const what = `${nameOf(request)}: a page instead of the script or style`;
    return { ...seen, failure: { what, isLate: false } };
  }

  #chance(user: number, users: number): Chance {
    this.#sent += 1;
    const { part, parts, seed, scenario } = this.#part;
    // All users exist in the database, whether or not they have started.
    const among = Math.max(2, Math.min(users, scenario.users.count));
    const other = 1 + ((user + Math.floor(this.#random() * (among - 1))) % among);
    return { random: this.#random, unique: `${seed}-${this.#sent * parts + part}`, other };
  }
}

/** Judges a response, and lets the user remember what it has. */
function seenResponse(user: VirtualUser, request: UserRequest, outcome: RequestOutcome): SeenResponse {
  const result =
    outcome instanceof Error
      ? { losesCookie: false }
      : {
          losesCookie: user.losesCookie(outcome),
          ...defined({ status: outcome.status, retryAfter: outcome.retryAfter }),
        };
  const failed = (what: string): SeenResponse => ({
    ...result,
    failure: { what: `${nameOf(request)}: ${what}`, isLate: outcome instanceof ResponseTimeout },
  });
  if (outcome instanceof Error) return failed(outcome.message);
  const { status } = outcome;
  const isRight = request.status === undefined ? status < 400 : status === request.status;
  if (!isRight)
    return failed(`${status}${request.status === undefined ? '' : `, expected ${request.status}`}`);
  const lacking = user.remember(request, outcome);
  return lacking === undefined ? result : failed(`the response (${status}) has no ${lacking} to keep`);
}

function nameOf(request: UserRequest | Step): string {
  return 'name' in request ? request.name : requestName(request);
}

/**
 * Draws a user's next step by weight among the steps that the user can take. If there is none, it draws among all, so that the failure is
 * reported.
 */
function drawStep(steps: readonly Step[], canTake: (step: Step) => boolean, random: () => number): Step {
  // The first draw usually works, which saves checking every step. The odds are the same as with a single filtered
  // draw.
  const first = byWeight(steps, random());
  if (canTake(first)) return first;
  const possible = steps.filter(canTake);
  return possible.length === 0 ? first : byWeight(possible, random());
}

function byWeight(steps: readonly Step[], chance: number): Step {
  let left = chance * steps.reduce((sum, { weight }) => sum + weight, 0);
  return (steps.find(({ weight }) => (left -= weight) < 0) ?? steps.at(-1)) as Step;
}

/**
 * Logs many users in or out with bounded concurrency, and gives up when the application keeps failing.
 * @returns the distinct problems
 */
async function forEachUser<User>(
  users: readonly User[],
  turnOf: (user: User) => Promise<UserResult>,
  isOver: () => boolean = () => false,
): Promise<string[]> {
  const distinct = new Set<string>();
  const waiting = users.toReversed();
  let failures = 0;
  const next = (): User | undefined => (failures < MOST_FAILURES && !isOver() ? waiting.pop() : undefined);
  const worker = async (): Promise<void> => {
    for (let user = next(); user !== undefined; user = next()) {
      const { problems, hasFailed } = await turnOf(user);
      for (const problem of problems) distinct.add(problem);
      if (hasFailed) failures += 1;
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return [...distinct].slice(0, MOST_PROBLEMS);
}
