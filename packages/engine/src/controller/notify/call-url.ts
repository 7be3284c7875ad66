/** Calls a webhook or a heartbeat URL. The URL is a secret, so no error has any part of it, or of the response. */
import * as http from 'node:http';
import * as https from 'node:https';
import { addAbortSignal } from 'node:stream';
import { errorCode, OperationError } from '@holdfast/base';
import { proxyFor, sendRequest } from '@holdfast/base/network';
import type { Message } from './message.ts';
import { bodyFor, isRefusal, MessageRefused, whyDropped } from './receivers.ts';

const TIMEOUT_MS = 10_000;
/** A receiver says in a few words that it has dropped a call. A body that is longer or slower is no such reply. */
const REPLY = { bytes: 1_000, ms: 2_000 } as const;

/**
 * Posts the message, or without one sends a GET. A redirect is not followed, because it would turn a POST into a GET.
 * @throws OperationError unless the response has a 2xx status, and does not say that the call was dropped
 */
export async function callUrl(url: URL, message?: Message): Promise<void> {
  const { Agent, request } = url.protocol === 'https:' ? https : http;
  const proxy = proxyFor(url.href, process.env);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const post = message && {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'user-agent': 'holdfast', 'idempotency-key': message.id },
    body: JSON.stringify(bodyFor(url, message)),
  };
  let response: http.IncomingMessage;
  try {
    const agent = new Agent(
      proxy === undefined ? {} : { proxyEnv: { HTTP_PROXY: proxy, HTTPS_PROXY: proxy } },
    );
    response = await sendRequest({ ...post, agent, signal }, (options) => request(url, options));
  } catch (error) {
    const why = signal.aborted
      ? `no response within ${TIMEOUT_MS / 1000} s`
      : (errorCode(error) ?? 'an invalid URL or response');
    // The cause names the host.
    throw new OperationError(`it could not be reached (${why})`);
  }
  await requireAccepted(response);
}

async function requireAccepted(response: http.IncomingMessage): Promise<void> {
  const { statusCode = 0 } = response;
  if (statusCode < 200 || statusCode > 299) {
    response.destroy();
    throw new (isRefusal(statusCode) ? MessageRefused : OperationError)(
      `it responded with status ${statusCode}`,
    );
  }
  const why = whyDropped(await shortReply(response));
  if (why !== undefined) throw new MessageRefused(`it responded with status ${statusCode}, but ${why}`);
}

async function shortReply(response: http.IncomingMessage): Promise<string> {
  let reply = '';
  try {
    for await (const text of addAbortSignal(AbortSignal.timeout(REPLY.ms), response).setEncoding('latin1')) {
      reply += String(text);
      if (reply.length > REPLY.bytes) return '';
    }
    return reply;
  } catch {
    return '';
  }
}
