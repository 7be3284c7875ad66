/**
 * The ledger's HTTP server. The first path segment is a secret that LEDGER_URL contains, so clients in any language
 * need no authentication header. Requests through proxies that log paths send it in a header instead.
 */
import { isUtf8 } from 'node:buffer';
import { timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { messageOf, orUndefined, parseJson, type Log } from '@holdfast/base';
import { LIVE_PATH, liveText } from '@holdfast/base/liveness';
import { METRICS_CONTENT_TYPE } from '@holdfast/base/metrics';
import type { Entry } from '../entry.ts';
import { MAX_FOLLOWERS, MAX_REQUEST_BYTES } from '../limits.ts';
import type { Followers } from './followers.ts';
import { forward, shouldForward, TOKEN_HEADER } from './forward.ts';
import { wholeNumber, type LedgerRoutes } from './ledger-routes.ts';
import { HttpError, type LedgerResponse } from './response.ts';
import { logNamed } from './submissions.ts';

export interface LedgerServerOptions extends Pick<FollowRequest, 'followers'> {
  readonly routes: LedgerRoutes;
  readonly token: string;
  /** Allows what `token` does, and erasing. */
  readonly eraseToken: string;
  /** Returns the sequencer's state, for health checks. */
  readonly state: () => { readonly isReady: boolean; readonly [key: string]: unknown };
  readonly isStalled: () => boolean;
  /** Returns the leader's URL if that is another process. */
  readonly leader: () => string | undefined;
  readonly metrics: () => Promise<string>;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** An idle stream gets a comment this often, by which both sides notice a dead connection. */
const KEEP_ALIVE_MS = 15_000;

interface FollowRequest {
  readonly followers: Followers;
  readonly log: string;
  readonly from: number;
}

export function ledgerServer(parts: LedgerServerOptions): Server {
  return createServer((request, response) => {
    void respond(request, response, parts).catch((error: unknown) => {
      if (error instanceof HttpError) return send(response, error.answer);
      parts.log(`a request failed: ${messageOf(error)}`, 'error');
      send(response, {
        status: 503,
        body: { error: 'the database is not responding; try again' },
        headers: { 'retry-after': '1' },
      });
    });
  });
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  parts: LedgerServerOptions,
): Promise<void> {
  const { pathname, searchParams: query } = new URL(request.url ?? '/', 'http://ledger');
  if (pathname === '/state') return sendState(response, parts);
  if (pathname === LIVE_PATH) return sendLive(response, parts);
  if (pathname === '/metrics')
    return send(response, {
      status: 200,
      body: await parts.metrics(),
      headers: { 'content-type': METRICS_CONTENT_TYPE },
    });
  const { path, mayErase } = authenticate(request, pathname, parts);
  const [, log, what] = path;
  if (log !== undefined && what === 'follow')
    return follow(request, response, { parts, log: logNamed(log), query });
  const leader = shouldForward(request, path) ? parts.leader() : undefined;
  if (leader !== undefined) return forward(request, response, leader);
  const { method = 'GET' } = request;
  send(response, await parts.routes.answer({ method, path, query, mayErase, body: () => jsonOf(request) }));
}

/**
 * Checks the secret, and returns the path segments after it.
 * @throws HttpError
 */
function authenticate(
  { headers }: IncomingMessage,
  pathname: string,
  { token, eraseToken }: LedgerServerOptions,
): { readonly path: string[]; readonly mayErase: boolean } {
  const words = pathname.split('/').slice(1).map(decoded);
  const { [TOKEN_HEADER]: inHeader } = headers;
  const [given = '', ...path] = inHeader === undefined ? words : [String(inHeader), ...words];
  const mayErase = isSame(given, eraseToken);
  if (mayErase || isSame(given, token)) return { path, mayErase };
  throw new HttpError(401, 'the path must begin with that of LEDGER_URL, its secret part included');
}

/** A ledger whose database is down is live, because a restart would not help it. One whose sequencer hangs is as silent as that. */
function sendLive(response: ServerResponse, { isStalled }: LedgerServerOptions): void {
  if (!isStalled()) send(response, { status: 200, body: liveText() });
}

function sendState(response: ServerResponse, parts: LedgerServerOptions): void {
  const { isReady, ...state } = parts.state();
  send(response, { status: isReady ? 200 : 503, body: state });
}

/** A reconnecting client resumes after its `Last-Event-ID`. */
function follow(
  request: IncomingMessage,
  response: ServerResponse,
  { parts, log, query }: { parts: LedgerServerOptions; log: string; query: URLSearchParams },
): Promise<void> {
  const last = request.headers['last-event-id'];
  const from =
    typeof last === 'string'
      ? wholeNumber(last, 'last-event-id') + 1
      : wholeNumber(query.get('from') ?? '1', 'from');
  return followLog(response, { followers: parts.followers, log, from }, parts.signal);
}

function send(response: ServerResponse, { status, body, headers }: LedgerResponse): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const isText = typeof body === 'string';
  response.writeHead(status, {
    'content-type': isText ? 'text/plain; charset=utf-8' : 'application/json',
    'cache-control': 'no-store',
    ...headers,
  });
  response.end(isText ? body : `${JSON.stringify(body)}\n`);
}

async function jsonOf(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > MAX_REQUEST_BYTES)
      throw new HttpError(
        413,
        `a request has at most ${MAX_REQUEST_BYTES} bytes; send fewer entries at once`,
        {
          connection: 'close',
        },
      );
    chunks.push(chunk);
  }
  const body = Buffer.concat(chunks);
  // Decoding would replace other bytes with U+FFFD, and two different payloads would get the same receipt.
  if (!isUtf8(body))
    throw new HttpError(400, 'the body is not UTF-8; convert it, or send such bytes in base64');
  const value = parseJson(body.toString('utf8'));
  if (value === undefined) throw new HttpError(400, 'the body must be JSON');
  return value;
}

function decoded(part: string): string {
  const text = orUndefined(() => decodeURIComponent(part));
  if (text === undefined) throw new HttpError(400, 'the path has invalid percent-encoding');
  return text;
}

function isSame(given: string, token: string): boolean {
  const one = Buffer.from(given);
  const other = Buffer.from(token);
  return one.length === other.length && timingSafeEqual(one, other);
}

/**
 * Streams a log as server-sent events. The next page is read only when the client has consumed the last, so a slow
 * client uses little memory and blocks no other.
 * Runs until the client is gone or `signal` is aborted.
 * @throws HttpError if the process has no room for another follower
 */
async function followLog(
  response: ServerResponse,
  request: FollowRequest,
  signal: AbortSignal,
): Promise<void> {
  const { followers } = request;
  if (followers.count >= MAX_FOLLOWERS)
    throw new HttpError(
      429,
      `a ledger process serves at most ${MAX_FOLLOWERS} followers; share a stream, or try again later`,
      {
        'retry-after': '1',
        connection: 'close',
      },
    );
  followers.count += 1;
  await stream(response, request, signal).finally(() => (followers.count -= 1));
}

async function stream(
  response: ServerResponse,
  { followers, log, from }: FollowRequest,
  signal: AbortSignal,
): Promise<void> {
  const gone = new AbortController();
  const end = AbortSignal.any([signal, gone.signal]);
  response.once('close', () => gone.abort());
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  response.flushHeaders();
  // The first read does not wait, because the size of the log may not be known yet.
  for (let next = from, hasMore = true; !end.aborted;) {
    const entries: Entry[] = hasMore ? await followers.page(log, next) : [];
    if (end.aborted) break;
    next += entries.length;
    const text = hasMore ? entries.map(eventOf).join('') : ': still here\n\n';
    if (text !== '' && !response.write(text))
      await once(response, 'drain', { signal: end }).catch(() => undefined);
    hasMore = await followers.until(log, next, KEEP_ALIVE_MS, end);
  }
  response.end();
}

function eventOf(entry: Entry): string {
  return `id: ${entry.seq}\ndata: ${JSON.stringify(entry)}\n\n`;
}
