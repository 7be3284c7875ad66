/**
 * The client's HTTP transport. It avoids `fetch` by default, because at hundreds of requests per second its garbage
 * pauses the service for 10 to 30 ms each second.
 */
import { request as secureRequest } from 'node:https';
import { urlToHttpOptions } from 'node:url';
import { sendRequest } from '@holdfast/base/network';

/** The subset of `Response` that the client uses. */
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

/** The socket's idle timeout, in ms. A working ledger sends something sooner, even to followers of an idle log. */
const SILENCE = 60_000;

/** Node's global agents keep the connections alive. */
export const sendByHttp: Send = async (url, options) => {
  const timeoutMessage = `no data was received for ${SILENCE / 1_000} s`;
  const request = { ...urlToHttpOptions(new URL(url)), ...options, timeout: SILENCE, timeoutMessage };
  const answer = await sendRequest(request, url.startsWith('https:') ? secureRequest : undefined);
  return {
    status: answer.statusCode ?? 0,
    headers: { get: (name) => answer.headers[name] ?? null },
    body: answer,
    text: async () => Buffer.concat((await answer.toArray()) as Buffer[]).toString(),
  };
};
