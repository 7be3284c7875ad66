/**
 * How a request gets to the ledger. Not by `fetch` unless that is asked for: at hundreds of requests a second, what it leaves to the
 * garbage collector stops the whole service for 10 to 30 ms each second.
 */
import { request as plainRequest, type IncomingMessage } from 'node:http';
import { request as secureRequest } from 'node:https';

/** What is needed of a `Response`. */
export interface Reply {
  readonly status: number;
  readonly headers: { get(name: 'content-type'): string | null };
  readonly body: AsyncIterable<Uint8Array> | null;
  text(): Promise<string>;
}

/** Sends a request, as `fetch` does. */
export type Send = (
  url: string,
  request: {
    readonly method: string;
    readonly signal: AbortSignal;
    readonly headers?: Record<string, string>;
    readonly body?: string;
  },
) => Promise<Reply>;

/** A ledger that works says something sooner, also to whoever follows a log at rest; ms. */
const SILENCE = 60_000;

/** Node's own agents keep the connections. */
export const sendByHttp: Send = async (url, { body, ...options }) => {
  const request = url.startsWith('https:') ? secureRequest : plainRequest;
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = request(url, { ...options, timeout: SILENCE }, resolve);
    sent.on('timeout', () => sent.destroy(new Error(`nothing has come for ${SILENCE / 1_000} s`)));
    sent.on('error', reject).end(body);
  });
  return {
    status: answer.statusCode ?? 0,
    headers: { get: (name) => answer.headers[name] ?? null },
    body: answer,
    text: async () => Buffer.concat((await answer.toArray()) as Buffer[]).toString(),
  };
};
