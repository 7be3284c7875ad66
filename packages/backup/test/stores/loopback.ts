/** An HTTP server on loopback that gets each request with its whole body. */
import { once } from 'node:events';
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

export interface Received {
  readonly method: string;
  readonly url: URL;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface Response {
  readonly status?: number;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | Buffer | undefined;
  /** The connection is cut after this many bytes of the body, or at -1 before the headers. */
  readonly cutAt?: number;
}

export interface Loopback extends AsyncDisposable {
  readonly endpoint: string;
}

export async function serve(respond: (request: Received) => Response | Promise<Response>): Promise<Loopback> {
  const handle = async (incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> => {
    const { method = '', url = '', headers } = incoming;
    const request = {
      method,
      url: new URL(url, `http://${headers.host}`),
      headers,
      body: await buffer(incoming),
    };
    const { status = 200, headers: own, body = '', cutAt } = await respond(request);
    if (cutAt === -1) {
      outgoing.destroy();
      return;
    }
    outgoing.writeHead(status, { 'content-length': Buffer.byteLength(body), ...own });
    if (cutAt === undefined) outgoing.end(body);
    else outgoing.write(Buffer.from(body).subarray(0, cutAt), () => outgoing.destroy());
  };
  const server = createServer(
    (incoming, outgoing) => void handle(incoming, outgoing).catch(() => outgoing.destroy()),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.asyncDispose]: async () => server.close().closeAllConnections(),
  };
}

/** Responds with an object, or with the part of it that the request names. */
export function download(
  { headers: { range } }: Received,
  content: Buffer,
  headers: OutgoingHttpHeaders,
): Response {
  if (range === undefined) return { headers, body: content };
  const from = Number(/\d+/.exec(range)?.[0]);
  const part = `bytes ${from}-${content.length - 1}/${content.length}`;
  return { status: 206, headers: { ...headers, 'content-range': part }, body: content.subarray(from) };
}
