/** Carries each call in one HTTP request, over a Unix socket or TLS. */
import { once } from 'node:events';
import { chmod, rm } from 'node:fs/promises';
import { createServer, request as httpRequest, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { messageOf, OperationError } from '../errors.ts';
import { sendRequest, type HttpRequest } from '../http-request.ts';
import type { Transport } from './client.ts';
import { OtherRelease } from './messages.ts';
import type { Server } from './serve.ts';

export function httpListener(server: Server): (request: IncomingMessage, response: ServerResponse) => void {
  return (request, response) => {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    // The request must survive a failure, so that the response can name it.
    server(request.iterator({ destroyOnReturn: false }), response, gone.signal).catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else response.writeHead(error instanceof OtherRelease ? 404 : 400).end(messageOf(error));
    });
  };
}

/** Serves calls to the socket's owner only. Until the socket has its mode, that of its folder must protect it. */
export async function listenOnSocket(calls: Server, socket: string): Promise<Disposable> {
  const server = createServer(httpListener(calls));
  await rm(socket, { force: true });
  await once(server.listen(socket), 'listening');
  await chmod(socket, 0o600);
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

export interface HttpTransport extends HttpRequest {
  /** Throws if the response comes from the wrong server. */
  readonly check?: (response: IncomingMessage) => void;
  /** Rewords an error that is not the method's own. */
  readonly explain?: (error: Error) => Error;
}

export function overHttp({ check, explain = (error) => error, ...options }: HttpTransport): Transport {
  return async function* (body, signal) {
    signal.throwIfAborted();
    const sent = httpRequest({ method: 'POST', path: '/call', ...options });
    // The option `signal` raises an uncaught error if it is aborted just as the connection returns to its pool.
    const cancel = (): void => void sent.destroy();
    signal.addEventListener('abort', cancel);
    try {
      const response = await sendRequest({ ...options, body }, () => sent);
      check?.(response);
      if (response.statusCode === 404) throw new OtherRelease();
      if (response.statusCode !== 200) throw new OperationError(await text(response));
      yield* response;
    } catch (error) {
      cancel();
      throw explain(error as Error);
    } finally {
      signal.removeEventListener('abort', cancel);
    }
  };
}
