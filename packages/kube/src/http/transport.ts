/**
 * Sends requests to the API server, with the retries that are always safe. A rejected token (401) is refreshed once, a
 * read whose connection was reset is retried once, and Retry-After is honoured a limited number of times, as in
 * client-go.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import { errorCode } from '@holdfast/base';
import type { KubeConnection } from '../config/connection.ts';
import { openChannels, type ChannelRequest, type Channels } from './channels.ts';
import { accessOptions, apiPool, Exchange, type ExchangeRequest } from './exchange.ts';
import { execRequest, type ContainerCommand } from './exec.ts';
import { discarding, streamCommand, type ExecStreams } from './exec-stream.ts';
import { portForwardRequest, relayPort, type PodPort } from './port-forward.ts';
import { PingedConnection } from './pinged-connection.ts';
import { overHttp1, overHttp2 } from './send-request.ts';
import { KubeUnreachable, apiError } from '../kube-error.ts';
import { keyOf } from '../kube-object.ts';
import { pause } from '../pause.ts';

export interface RawResponse {
  /** The HTTP status. */
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface StreamOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called when the server has accepted the request, before any data arrives. */
  readonly onOpen?: (() => void) | undefined;
}

/** The total number of attempts for a request that gets Retry-After. */
const MAX_ATTEMPTS = 5;
/** The longest Retry-After that is honoured, in ms. */
const MAX_RETRY_AFTER_MS = 10_000;

export class Transport {
  readonly #connection: KubeConnection;
  readonly #userAgent: string;
  readonly #agent: ReturnType<typeof apiPool>;
  /** Outside the cluster, a proxy on the way may not speak HTTP/2. */
  readonly #pinged: PingedConnection | undefined;

  constructor(connection: KubeConnection, userAgent: string) {
    this.#connection = connection;
    this.#userAgent = userAgent;
    this.#agent = apiPool(connection);
    this.#pinged = connection.isInCluster === true ? new PingedConnection(connection) : undefined;
  }

  /**
   * Sends one request and returns the whole response, whatever its status.
   * @throws KubeUnreachable, or the signal's reason
   */
  async send(request: ExchangeRequest): Promise<RawResponse> {
    const exchange = await this.#open(request);
    try {
      const response = await exchange.response;
      const body = await exchange.readAll();
      return { status: response.status, headers: response.headers, body };
    } finally {
      exchange.close();
    }
  }

  /** Returns the response as soon as its headers arrive, whatever its status. After that only the signal ends it. */
  async open(request: ExchangeRequest): Promise<Response> {
    const exchange = await this.#open(request);
    const { status, headers: received } = await exchange.response;
    exchange.disarm();
    const headers = Object.entries(received).flatMap(([name, values = []]) =>
      [values].flat().map((value): [string, string] => [name, value]),
    );
    return new Response(ReadableStream.from(bodyOf(exchange)), { status, headers });
  }

  /** Like `send`, with retries where they are harmless and likely to help. */
  async sendWithRetry(request: ExchangeRequest): Promise<RawResponse> {
    for (let attempt = 1; ; attempt++) {
      const response = await this.#sendTwiceIfReading(request);
      const delay = retryAfter(response);
      if (delay === undefined || attempt === MAX_ATTEMPTS) return response;
      await pause(delay, request.signal);
    }
  }

  /**
   * Streams the body until the server ends it. Retry-After is honoured.
   * @throws KubeApiError when the status is not 2xx
   */
  async *stream(path: string, { signal, onOpen }: StreamOptions = {}): AsyncGenerator<Buffer, void> {
    const exchange = await this.#openWithRetry({ method: 'GET', path, signal });
    try {
      const status = (await exchange.response).status;
      if (status >= 300) throw apiError(`read ${path}`, status, await exchange.readAll());
      exchange.disarm();
      onOpen?.();
      yield* exchange.chunks();
    } finally {
      exchange.close();
    }
  }

  /**
   * Runs a command in a container until it exits, successfully or not.
   * @returns its exit code, if that is known
   */
  async exec(command: ContainerCommand, streams?: ExecStreams): Promise<number | undefined> {
    const mode = streams && (streams.terminal === undefined ? 'streams' : 'terminal');
    const attempt = `run a command in pod ${keyOf(command.pod)}`;
    const channels = await this.#openChannels(execRequest(command, mode), attempt);
    return streamCommand(channels, streams ?? discarding());
  }

  /** Connects a stream to a pod's port until either side closes. @returns the node's error message, if it sent one */
  async forward(to: PodPort, local: Duplex): Promise<string | undefined> {
    const attempt = `forward a port to pod ${keyOf(to.pod)}`;
    return relayPort(await this.#openChannels(portForwardRequest(to), attempt), local);
  }

  /** Closes its connections. */
  close(): void {
    this.#agent.destroy();
    this.#pinged?.close();
  }

  async #openChannels(request: ChannelRequest, attempt: string): Promise<Channels> {
    const access = accessOptions(this.#connection, this.#agent, await this.#connection.credentials(false));
    const headers = { accept: '*/*', ...access.headers };
    return openChannels(this.#connection.server, request, { ...access, headers }, attempt);
  }

  async #sendTwiceIfReading(request: ExchangeRequest): Promise<RawResponse> {
    try {
      return await this.send(request);
    } catch (error) {
      if (request.method !== 'GET' || !wasReset(error)) throw error;
      return this.send(request);
    }
  }

  async #openWithRetry(request: ExchangeRequest): Promise<Exchange> {
    for (let attempt = 1; ; attempt++) {
      const exchange = await this.#open(request);
      const { status, headers } = await exchange.response;
      const delay = retryAfter({ status, headers });
      if (delay === undefined || attempt === MAX_ATTEMPTS) return exchange;
      exchange.close();
      await pause(delay, request.signal);
    }
  }

  /** Starts a request and waits for its status. After a 401 it retries once with fresh credentials. */
  async #open(request: ExchangeRequest): Promise<Exchange> {
    const first = await this.#start(request, false);
    if ((await first.response).status !== 401) return first;
    first.close();
    return this.#start(request, true);
  }

  async #start(request: ExchangeRequest, fresh: boolean): Promise<Exchange> {
    const credentials = await this.#connection.credentials(fresh);
    const { server } = this.#connection;
    const access = accessOptions(this.#connection, this.#agent, credentials);
    const headers = { 'user-agent': this.#userAgent, ...request.headers, ...access.headers };
    const send = this.#pinged === undefined ? overHttp1(server, access) : overHttp2(this.#pinged);
    const exchange = new Exchange(server, send, { ...request, headers });
    try {
      await exchange.response;
      return exchange;
    } catch (error) {
      exchange.close();
      throw error;
    }
  }
}

async function* bodyOf(exchange: Exchange): AsyncGenerator<Buffer, void> {
  try {
    yield* exchange.chunks();
  } finally {
    exchange.close();
  }
}

function wasReset(error: unknown): boolean {
  if (!(error instanceof KubeUnreachable)) return false;
  const code = errorCode(error.cause);
  return code === 'ECONNRESET' || code === 'EPIPE';
}

/** Returns the server's Retry-After in ms, or undefined if it does not ask for a retry. */
function retryAfter({ status, headers }: Pick<RawResponse, 'status' | 'headers'>): number | undefined {
  const asked = Number(headers['retry-after'] ?? Number.NaN);
  if ((status !== 429 && status < 500) || !(asked >= 0)) return undefined;
  return Math.min(asked * 1000, MAX_RETRY_AFTER_MS);
}
