/**
 * Serves a table of HTTP routes. The agent does without Hono, which loads Node's Fetch API: that takes 5 MB in each
 * agent, and members ask each other all the time.
 */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { parseJson } from '@holdfast/base';

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: URLSearchParams;
}

export type Reply = readonly [text: string, status: number, type?: string];

/** By method and path, such as `GET /live`. A route that returns nothing has responded itself. */
export type Routes = Readonly<Record<string, (exchange: Exchange) => Promise<Reply | void> | Reply | void>>;

export function json(value: unknown): Reply {
  return [JSON.stringify(value), 200, 'application/json'];
}

export function headerOf({ request }: Exchange, name: string): string | undefined {
  return request.headers[name]?.toString();
}

/** Returns undefined for a body that is incomplete, too long or no JSON. */
export async function jsonBody({ request }: Exchange, mostBytes: number): Promise<unknown> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const piece of request as AsyncIterable<Buffer>) {
      bytes += piece.length;
      if (bytes <= mostBytes) pieces.push(piece);
    }
  } catch {
    return undefined;
  }
  return bytes > mostBytes ? undefined : parseJson(Buffer.concat(pieces).toString());
}

/** Returns a signal that is aborted when the response has ended or the client has left. */
export function closeOf({ response }: Exchange): AbortSignal {
  const closed = new AbortController();
  response.once('close', () => closed.abort());
  return closed.signal;
}

/** @param headers are part of every response */
export function routeListener(
  routes: Routes,
  headers: Readonly<Record<string, string>> = {},
): RequestListener {
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<Reply | void> => {
    const [path, query] = (request.url ?? '').split('?');
    const route = routes[`${request.method === 'HEAD' ? 'GET' : request.method} ${path}`];
    return route ? route({ request, response, query: new URLSearchParams(query) }) : ['not found', 404];
  };
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    response.setHeaders(new Map(Object.entries(headers)));
    const reply = await respond(request, response).catch((error: unknown): Reply => {
      console.error(error);
      return ['the log of this agent has the error', 500];
    });
    if (reply === undefined) return;
    if (response.headersSent) {
      response.end();
      return;
    }
    const [text, status, type = 'text/plain; charset=utf-8'] = reply;
    response.statusCode = status;
    response.setHeader('content-type', type).end(text);
  };
  return (request, response) => void serve(request, response);
}
