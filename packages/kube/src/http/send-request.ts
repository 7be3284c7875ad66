/** Sends one request over HTTP/1.1 or HTTP/2, and gives both the same interface. */
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { abortable } from '@holdfast/base';
import { socketHost } from '@holdfast/base/network';
import type { PingedConnection } from './pinged-connection.ts';

export interface OutgoingRequest {
  readonly method: string;
  /** The path and query. */
  readonly path: string;
  readonly headers: http.OutgoingHttpHeaders;
  readonly body: string | Buffer | undefined;
  /** Aborting it ends the request and its response. */
  readonly signal: AbortSignal;
}

export interface IncomingResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: AsyncIterable<Buffer>;
}

export type SendRequest = (request: OutgoingRequest) => Promise<IncomingResponse>;

/** The idle time in ms before TCP keepalive probes start. A dead peer is detected 10 s later. */
export const PROBE_AFTER = 10_000;

/** @param access the pool and the TLS settings */
export function overHttp1(server: string, access: https.RequestOptions): SendRequest {
  const base = new URL(server);
  return ({ method, path, headers, body, signal }) => {
    const options: https.RequestOptions = {
      ...access,
      method,
      headers,
      protocol: base.protocol,
      host: socketHost(base),
      path: `${base.pathname.replace(/\/$/, '')}${path}`,
      ...(base.port === '' ? {} : { port: base.port }),
    };
    const request = base.protocol === 'https:' ? https.request(options) : http.request(options);
    request.once('socket', (socket) => socket.setKeepAlive(true, PROBE_AFTER));
    // A connection whose response was read completely returns to the pool.
    signal.addEventListener('abort', () => request.destroy(), { once: true });
    return new Promise((resolve, reject) => {
      request.once('response', (response) =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body: response }),
      );
      request.on('error', reject).end(body);
    });
  };
}

export function overHttp2(connection: PingedConnection): SendRequest {
  return async ({ method, path, headers, body, signal }) => {
    const session = await abortable(connection.session(), signal);
    const stream = session.request(
      { ':method': method, ':path': path, ...headers },
      { signal, endStream: false },
    );
    // The response or its body reports the error.
    stream.on('error', () => undefined).end(body);
    const closed = once(stream, 'close').then(() => Promise.reject(cutOff()));
    const [{ ':status': status, ...rest }] = (await Promise.race([once(stream, 'response'), closed])) as [
      http.IncomingHttpHeaders,
    ];
    return { status: Number(status), headers: rest, body: stream };
  };
}

function cutOff(): Error {
  return Object.assign(new Error('the server has closed the connection'), { code: 'ECONNRESET' });
}
