/** Sends one smoke test request. */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { finished } from 'node:stream/promises';
import { defined, sleep } from '@holdfast/base';
import { sendRequest } from '@holdfast/base/network';
import type { SmokeRequest } from '@holdfast/spec';

export interface SmokeResult {
  readonly method: string;
  readonly path: string;
  readonly ok: boolean;
  /** The response status, or the reason why there was no response. */
  readonly found: string;
  /** The expected status. */
  readonly expected: number;
}

/** The timeout of one attempt, and the pause before the next, in ms. */
const ANSWER_TIMEOUT = 10_000;
const PAUSE = 500;
/** The router responds with this status while the application is starting. */
const UNAVAILABLE = 503;

/**
 * Retries until the signal is aborted, as long as there is no response or an unexpected 503.
 * @param site the name that the certificate must cover if the request has no Host header; the default is that in `base`
 */
export async function sendSmokeRequest(
  base: string,
  request: SmokeRequest,
  signal: AbortSignal,
  site?: string,
): Promise<SmokeResult> {
  for (;;) {
    const result = await send(base, request, signal, site);
    if (result.ok || !result.mayPass || signal.aborted) return withoutHint(result);
    await sleep(PAUSE, signal);
    if (signal.aborted) return withoutHint(result);
  }
}

export async function sendOnce(base: string, request: SmokeRequest): Promise<SmokeResult> {
  return withoutHint(await send(base, request, new AbortController().signal));
}

/** A cluster's routers do not redirect to HTTPS under their own name, so a request through a local port uses that name. */
export function withDefaultHost(request: SmokeRequest, host: string | undefined): SmokeRequest {
  if (host === undefined || namesHost(request)) return request;
  return { ...request, headers: { ...request.headers, host } };
}

function namesHost({ headers }: SmokeRequest): boolean {
  return Object.keys(headers).some((name) => name.toLowerCase() === 'host');
}

interface Attempt extends SmokeResult {
  readonly mayPass: boolean;
}

function withoutHint(attempt: Attempt): SmokeResult {
  const { mayPass: _, ...result } = attempt;
  return result;
}

async function send(
  base: string,
  request: SmokeRequest,
  signal: AbortSignal,
  site?: string,
): Promise<Attempt> {
  const { method, path, status: expected } = request;
  const about = { method, path, expected };
  try {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_TIMEOUT)]);
    const status = await statusOf(new URL(path, base), request, limit, site);
    return { ...about, ok: status === expected, found: String(status), mayPass: status === UNAVAILABLE };
  } catch (error) {
    // The abort error of the last attempt would say less than this.
    const found = signal.aborted ? 'no response in time' : reasonOf(error);
    return { ...about, ok: false, found, mayPass: true };
  }
}

async function statusOf(
  url: URL,
  request: SmokeRequest,
  signal: AbortSignal,
  site?: string,
): Promise<number> {
  const { method, headers, body } = request;
  const hasHost = namesHost(request);
  if (hasHost || site !== undefined)
    return sendNamedRequest(url, request, { servername: hasHost ? undefined : site, signal });
  const response = await fetch(url, {
    method,
    headers,
    ...(body === undefined ? {} : { body }),
    redirect: 'manual',
    signal,
  });
  await response.arrayBuffer();
  return response.status;
}

/** `fetch` reports the real error in `cause`. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { cause } = error;
  if (!(cause instanceof Error)) return error.message;
  return cause.message === '' && 'code' in cause ? String(cause.code) : cause.message;
}

/**
 * Sends a request to one address under the name of another host. `fetch` can set neither Host nor the TLS server name.
 * @param servername the name that the certificate must cover; the default is the Host header
 * @returns the response status
 */
async function sendNamedRequest(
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
