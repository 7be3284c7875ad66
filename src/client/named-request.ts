/** Sends a request to one address under the name of another host. `fetch` can set neither Host nor the TLS server name. */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { finished } from 'node:stream/promises';
import type { SmokeRequest } from '../app/model.ts';
import { defined } from '../base/defined.ts';
import { sendRequest } from '../base/http-request.ts';

/**
 * @param servername the name that the certificate must cover; the default is the Host header
 * @returns the response status
 */
export async function sendNamedRequest(
  url: URL,
  { method, headers, body }: SmokeRequest,
  { servername, signal }: { readonly servername: string | undefined; readonly signal: AbortSignal },
): Promise<number> {
  const send = url.protocol === 'https:' ? httpsRequest : httpRequest;
  const request = { method, headers, body, signal, agent: false, ...defined({ servername }) };
  const response = await sendRequest(request, (options) => send(url, options));
  await finished(response.resume());
  return response.statusCode ?? 0;
}
