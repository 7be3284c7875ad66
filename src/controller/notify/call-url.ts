/** Calls a webhook or a heartbeat URL. The URL is a secret, so no error has any part of it, or of the response. */
import * as http from 'node:http';
import * as https from 'node:https';
import { errorCode, OperationError } from '../../base/errors.ts';
import { sendRequest } from '../../base/http-request.ts';
import { proxyFor } from '../../base/proxy.ts';
import type { Message } from './message.ts';

const TIMEOUT_MS = 10_000;

/**
 * Posts the message, or without one sends a GET. A redirect is not followed, because it would turn a POST into a GET.
 * @throws OperationError unless the response has a 2xx status
 */
export async function callUrl(url: URL, message?: Message): Promise<void> {
  const { Agent, request } = url.protocol === 'https:' ? https : http;
  const proxy = proxyFor(url.href, process.env);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const post = message && {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'user-agent': 'holdfast', 'idempotency-key': message.id },
    body: JSON.stringify(message),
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
  const { statusCode = 0 } = response.destroy();
  if (statusCode < 200 || statusCode > 299)
    throw new OperationError(`it responded with status ${statusCode}`);
}
