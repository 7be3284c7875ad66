/**
 * One HTTP request to the API server, bounded by a timeout and an AbortSignal. If the signal, the timeout or the
 * network ends it early, every pending wait fails with that error and the request is cancelled.
 */
import type http from 'node:http';
import type https from 'node:https';
import { defined } from '@holdfast/base';
import { connectionPool, ProxyFailure } from '@holdfast/base/network';
import type { Credentials, KubeConnection } from '../config/connection.ts';
import { KubeUnreachable } from '../kube-error.ts';
import { PROBE_AFTER, type IncomingResponse, type SendRequest } from './send-request.ts';

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Buffer;
  readonly signal?: AbortSignal | undefined;
  /** The timeout for the whole response, or for the headers of a stream. The default is REQUEST_TIMEOUT. */
  readonly timeoutMs?: number;
}

export interface ExchangeRequest extends RequestOptions {
  readonly method: string;
  /** The path and query. */
  readonly path: string;
}

/** The default request timeout, in ms. The API server's own limit is 60 s. */
export const REQUEST_TIMEOUT = 30_000;

/**
 * An idle connection is closed after this many ms, well before the API server closes it at 90 s, possibly just as it is
 * reused.
 */
const IDLE_TIMEOUT = 30_000;

export function apiPool({ server, proxy }: Pick<KubeConnection, 'server' | 'proxy'>): http.Agent {
  return connectionPool(server, proxy, {
    keepAlive: true,
    keepAliveMsecs: PROBE_AFTER,
    timeout: IDLE_TIMEOUT,
  });
}

export class Exchange {
  /** Resolves with the status and headers. The body has still to be read. */
  readonly response: Promise<IncomingResponse>;
  readonly #server: string;
  readonly #end = new AbortController();
  readonly #signal: AbortSignal | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #onAbort = (): void => this.#stop(this.#signal?.reason);
  #stopped: { readonly reason: unknown } | undefined;

  constructor(server: string, send: SendRequest, request: ExchangeRequest) {
    const { method, path, body, timeoutMs: timeout = REQUEST_TIMEOUT } = request;
    this.#server = server;
    this.#signal = request.signal;
    const headers = { accept: 'application/json', ...request.headers, ...contentLength(body) };
    this.response = send({ method, path, headers, body, signal: this.#end.signal }).catch(
      (error: unknown) => {
        throw this.explain(error);
      },
    );
    this.response.catch(() => undefined); // This avoids an unhandled rejection when a closed request has no caller waiting.
    this.#timer = setTimeout(() => {
      const seconds = String(timeout / 1000);
      this.#stop(new KubeUnreachable(`${this.#server} did not answer ${request.path} within ${seconds} s`));
    }, timeout);
    if (request.signal?.aborted === true) this.#onAbort();
    else request.signal?.addEventListener('abort', this.#onAbort, { once: true });
  }

  /** Cancels the timeout, so that only the signal ends the request. */
  disarm(): void {
    clearTimeout(this.#timer);
  }

  async readAll(): Promise<Buffer> {
    const chunks: Buffer[] = [];
    for await (const chunk of this.chunks()) chunks.push(chunk);
    return Buffer.concat(chunks);
  }

  async *chunks(): AsyncGenerator<Buffer, void> {
    const response = await this.response;
    try {
      yield* response.body;
    } catch (error) {
      throw this.explain(error);
    }
    if (this.#stopped !== undefined) throw this.#stopped.reason;
  }

  /** Releases its resources. */
  close(): void {
    this.disarm();
    this.#signal?.removeEventListener('abort', this.#onAbort);
    this.#end.abort();
  }

  /** Returns the real cause of a failure. An aborted request's own error only says that its socket is gone. */
  explain(error: unknown): unknown {
    if (this.#stopped !== undefined) return this.#stopped.reason;
    return error instanceof KubeUnreachable ? error : unreachable(this.#server, error);
  }

  #stop(reason: unknown): void {
    this.#stopped ??= { reason };
    this.#end.abort();
  }
}

/** Returns the options that every request to the API server has: its pool, its TLS settings and its credentials. */
export function accessOptions(
  connection: KubeConnection,
  agent: http.Agent,
  { token, certificate, key }: Credentials,
): AccessOptions {
  return {
    agent,
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    ...defined({ ca: connection.authority, servername: connection.serverName, cert: certificate, key }),
    rejectUnauthorized: connection.insecure !== true,
  };
}

interface AccessOptions extends Pick<https.RequestOptions, 'ca' | 'cert' | 'key' | 'servername'> {
  readonly agent: http.Agent;
  readonly headers: Record<string, string>;
  readonly rejectUnauthorized: boolean;
}

function contentLength(body: string | Buffer | undefined): http.OutgoingHttpHeaders {
  return body === undefined ? {} : { 'content-length': Buffer.byteLength(body) };
}

/** Node.js reports an error without a message when several addresses of a host refuse the connection. */
function unreachable(server: string, cause: unknown): KubeUnreachable {
  if (cause instanceof ProxyFailure) return new KubeUnreachable(cause.message, { cause: cause.cause });
  const { message, code } = cause as NodeJS.ErrnoException;
  const why = message === '' ? String(code) : message;
  return new KubeUnreachable(`Cannot reach the Kubernetes API server at ${server}: ${why}`, { cause });
}
