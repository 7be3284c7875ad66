/** Sends requests to an object store. Any of them may be slow, throttled, cut, or fail inside a 200, and is then sent again. */
import { once } from 'node:events';
import http, { type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import https from 'node:https';
import { text as readText } from 'node:stream/consumers';
import { rootCertificates } from 'node:tls';
import {
  defined,
  errorCode,
  messageOf,
  OperationError,
  restartDelay,
  sleepOrThrow,
  type Environment,
} from '@holdfast/base';
import { connectionPool, proxyFor } from '@holdfast/base/network';
import { Locked } from './object-store.ts';

export interface StoreRequest {
  readonly method: string;
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** The error codes that are a result and not a failure. */
  readonly expected?: readonly string[];
  /** A request with a signal is part of long work, and is sent again for minutes. */
  readonly signal?: AbortSignal | undefined;
}

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** What differs between the vendors in every request. */
export interface Protocol {
  /** Returns all headers of a request, with its credentials. */
  authorize(request: StoreRequest): Promise<Record<string, string>>;
  /** Returns the code of the error in a reply, which may have the status 200. */
  errorIn(reply: Reply): string | undefined;
  /** Drops a token that the store has rejected. */
  forget?(): void;
  /** The codes with which a lock or a retention policy refuses a change. */
  readonly locks?: readonly string[];
  readonly advice: readonly (readonly [codes: RegExp, advice: string])[];
}

export interface ClientOptions {
  /** The archive's URL, for messages. */
  readonly location: string;
  /** It may name a proxy. */
  readonly env: Environment;
  /** A further certificate authority, in PEM. */
  readonly ca?: string | undefined;
  /** With this, every request is part of long work, once the store has responded. */
  readonly work?: { readonly signal: AbortSignal; readonly progress: (text: string) => void } | undefined;
  readonly sleep?: typeof sleepOrThrow | undefined;
}

/** How long a response may take to begin: this many ms, and the time to send the body at the slowest rate in bytes per ms. */
const TIMEOUT_MS = 10_000;
const SLOWEST_RATE = 100;
/** A response may pause for this many ms, which includes the time in which its reader is busy. */
const SILENCE_MS = 120_000;
const IDLE_CONNECTION_MS = 5_000;
const BACKOFF = { first: 400, most: 20_000 };
/** Other work has two retries. Long work has this many, which take about ten minutes. */
const RETRIES = { short: 2, long: 45 };
/** Google responds with this to each part of an upload but the last. To any other request, it is a redirect. */
export const INCOMPLETE = 308;
/** S3 responds with 400 to a body that has stalled, or was damaged on its way. */
const TRANSIENT_CODES =
  /^(RequestTimeout|BadDigest|IncompleteBody|Md5Mismatch|OperationAborted|ConditionalRequestConflict)$/;

const REDIRECT = [/^status 30/, 'that is a redirect, so set backup.endpoint to where it leads'] as const;

/** The same request may succeed a moment later. */
export class TransientFailure extends OperationError {}

/** Returns a promise that resolves when the next attempt is due, or rejects with the failure if there is none. */
export type Retry = (failure: unknown) => Promise<void>;

export class StoreClient {
  /** How many requests it has sent. */
  requests = 0;
  readonly #options: ClientOptions;
  readonly #protocol: Protocol;
  readonly #pools = new Map<string, http.Agent>();
  #hasResponded = false;

  constructor(options: ClientOptions, protocol: Protocol) {
    this.#options = options;
    this.#protocol = protocol;
  }

  get location(): string {
    return this.#options.location;
  }

  /** Reads the whole response. @returns undefined for an expected error */
  call(request: StoreRequest): Promise<Reply | undefined> {
    return this.#retrying(request, async (response) => this.#judge(request, await this.#read(response)));
  }

  /** Resolves when the response begins. @returns undefined for an expected error */
  open(request: StoreRequest): Promise<IncomingMessage | undefined> {
    return this.#retrying(request, async (response) =>
      (response.statusCode ?? 0) < 300 ? response : void this.#judge(request, await this.#read(response)),
    );
  }

  /** Begins a series of attempts. The pauses are random, so that the requests of a restore do not all come back at once. */
  retries(own: AbortSignal | undefined): Retry {
    const { work, sleep = sleepOrThrow } = this.#options;
    let failures = 0;
    return async (failure) => {
      const isLong = own !== undefined || (work !== undefined && this.#hasResponded);
      failures += 1;
      if (!(failure instanceof TransientFailure) || failures > RETRIES[isLong ? 'long' : 'short'])
        throw failure;
      if (failures > RETRIES.short) work?.progress(`trying again, because ${failure.message}`);
      await sleep((restartDelay(failures, BACKOFF) * (1 + Math.random())) / 2, work?.signal ?? own);
    };
  }

  unreachable(error: unknown, host?: string): TransientFailure {
    const where = host === undefined ? '' : ` at ${host}`;
    return new TransientFailure(
      `${this.location} cannot be reached${where} (${errorCode(error) ?? messageOf(error)})`,
    );
  }

  async #retrying<Result>(
    request: StoreRequest,
    use: (response: IncomingMessage) => Promise<Result>,
  ): Promise<Result> {
    for (const retry = this.retries(request.signal); ;)
      try {
        return await use(await this.#sendAuthorized(request));
      } catch (error) {
        await retry(error);
      }
  }

  /** A token can be revoked before it expires, so a request that is rejected gets one more attempt with a new one. */
  async #sendAuthorized(request: StoreRequest): Promise<IncomingMessage> {
    const response = await this.#send(request);
    if (response.statusCode !== 401 || this.#protocol.forget === undefined) return response;
    response.resume();
    this.#protocol.forget();
    return this.#send(request);
  }

  /** Node's fetch can crash the process when a server closes a connection whose response is read slowly. */
  async #send(request: StoreRequest): Promise<IncomingMessage> {
    const { method, body, signal } = request;
    const url = new URL(request.url);
    const headers = { ...(await this.#protocol.authorize(request)), 'content-length': body?.length ?? 0 };
    const options = { method, headers, agent: this.#poolFor(url), ...defined({ signal }) };
    const sent = (url.protocol === 'https:' ? https : http).request(url, options);
    const giveUp = (): void => void sent.destroy(new Error('no response in time'));
    const timer = setTimeout(giveUp, TIMEOUT_MS + (body?.length ?? 0) / SLOWEST_RATE);
    this.requests += 1;
    try {
      const [response] = await once(sent.on('error', () => undefined).end(body), 'response');
      this.#hasResponded = true;
      return (response as IncomingMessage).setTimeout(SILENCE_MS, giveUp);
    } catch (error) {
      if (!/CERT|UNABLE_TO_VERIFY/.test(errorCode(error) ?? '')) throw this.unreachable(error, url.host);
      throw new OperationError(
        `the certificate of ${url.host} is not trusted (${errorCode(error)}). A private certificate authority goes into backup.ca`,
      );
    } finally {
      clearTimeout(timer);
    }
  }

  #poolFor({ origin }: URL): http.Agent {
    const { env, ca } = this.#options;
    const trusted = ca === undefined ? {} : { ca: [...rootCertificates, ca] };
    const pool =
      this.#pools.get(origin) ??
      connectionPool(origin, proxyFor(origin, env), {
        keepAlive: true,
        timeout: IDLE_CONNECTION_MS,
        ...trusted,
      });
    this.#pools.set(origin, pool);
    return pool;
  }

  async #read(response: IncomingMessage): Promise<Reply> {
    const text = await readText(response).catch((error: unknown) => Promise.reject(this.unreachable(error)));
    return { status: response.statusCode ?? 0, headers: response.headers, text };
  }

  #judge(request: StoreRequest, reply: Reply): Reply | undefined {
    const { status } = reply;
    const isSuccess = isSuccessOf(request, status);
    const code = this.#protocol.errorIn(reply) ?? (isSuccess ? undefined : `status ${status}`);
    if (code === undefined) return reply;
    if (request.expected?.includes(code) === true) return undefined;
    if (this.#protocol.locks?.includes(code) === true)
      throw new Locked(`${this.location} refused a request with ${code}: the object is still locked`);
    const message = this.#describe(code);
    throw isSuccess || isTransient(status, code) ? new TransientFailure(message) : new Refusal(message, code);
  }

  /** The store's own message is left out, because some repeat the signed request in it. */
  #describe(code: string): string {
    const advice = [...this.#protocol.advice, REDIRECT].find(([codes]) => codes.test(code))?.[1];
    return `${this.location} refused a request with ${code}${advice === undefined ? '' : `: ${advice}`}`;
  }
}

export class Refusal extends OperationError {
  readonly code: string;

  constructor(message: string, code: string) {
    super(message);
    this.code = code;
  }
}

function isSuccessOf({ headers = {} }: StoreRequest, status: number): boolean {
  return status < 300 || (status === INCOMPLETE && 'content-range' in headers);
}

/** S3 responds with 409 to conditional writes that race. 507 is a full store. */
function isTransient(status: number, code: string): boolean {
  if (status >= 500) return status !== 501 && status !== 507;
  return status === 408 || status === 409 || status === 429 || TRANSIENT_CODES.test(code);
}
