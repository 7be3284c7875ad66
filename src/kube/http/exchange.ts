/**
 * One HTTP request to the API server, bounded by a timeout and an AbortSignal. If the signal, the timeout or the
 * network ends it early, every pending wait fails with that error and the socket is destroyed.
 */
import http from 'node:http';
import https from 'node:https';
import { socketHost } from '../../base/host-and-port.ts';
import { defined } from '../../base/defined.ts';
import { connectionPool, ProxyFailure } from '../../base/tunnel.ts';
import type { Credentials, KubeConnection } from '../config/connection.ts';
import { KubeUnreachable } from '../kube-error.ts';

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

/** The idle time in ms before TCP keepalive probes start. A dead peer is detected 10 s later. */
const PROBE_AFTER = 10_000;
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
  readonly response: Promise<http.IncomingMessage>;
  readonly #server: string;
  readonly #request: http.ClientRequest;
  readonly #signal: AbortSignal | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #onAbort = (): void => this.#stop(this.#signal?.reason);
  #stopped: { readonly reason: unknown } | undefined;

  constructor(
    connection: KubeConnection,
    agent: http.Agent,
    credentials: Credentials,
    request: ExchangeRequest,
  ) {
    this.#server = connection.server;
    this.#signal = request.signal;
    const timeout = request.timeoutMs ?? REQUEST_TIMEOUT;
    this.#request = openRequest(connection.server, accessOptions(connection, agent, credentials), request);
    this.#request.once('socket', (socket) => socket.setKeepAlive(true, PROBE_AFTER));
    this.response = new Promise((resolve, reject) => {
      this.#request.once('response', resolve);
      this.#request.on('error', (error) => reject(this.explain(error)));
    });
    this.response.catch(() => undefined); // This avoids an unhandled rejection when a closed request has no caller waiting.
    this.#timer = setTimeout(() => {
      const seconds = String(timeout / 1000);
      this.#stop(new KubeUnreachable(`${this.#server} did not answer ${request.path} within ${seconds} s`));
    }, timeout);
    if (request.signal?.aborted === true) this.#onAbort();
    else request.signal?.addEventListener('abort', this.#onAbort, { once: true });
    this.#request.end(request.body);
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
      for await (const chunk of response) yield chunk as Buffer;
    } catch (error) {
      throw this.explain(error);
    }
    if (this.#stopped !== undefined) throw this.#stopped.reason;
  }

  /** Releases its resources. A connection whose response was read completely returns to the pool. */
  close(): void {
    this.disarm();
    this.#signal?.removeEventListener('abort', this.#onAbort);
    this.#request.destroy();
  }

  /** Returns the real cause of a failure. An aborted request's own error only says that its socket is gone. */
  explain(error: unknown): unknown {
    if (this.#stopped !== undefined) return this.#stopped.reason;
    return error instanceof KubeUnreachable ? error : unreachable(this.#server, error);
  }

  #stop(reason: unknown): void {
    this.#stopped ??= { reason };
    this.#request.destroy(new Error('stopped'));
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

/** Creates the request without sending it. */
function openRequest(
  server: string,
  access: AccessOptions,
  { method, path, headers, body }: ExchangeRequest,
): http.ClientRequest {
  const base = new URL(server);
  const options: https.RequestOptions = {
    ...access,
    method,
    protocol: base.protocol,
    host: socketHost(base),
    path: `${base.pathname.replace(/\/$/, '')}${path}`,
    headers: { accept: 'application/json', ...headers, ...access.headers, ...contentLength(body) },
    ...(base.port === '' ? {} : { port: base.port }),
  };
  return base.protocol === 'https:' ? https.request(options) : http.request(options);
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
