/**
 * Streams a log as server-sent events. The next page is read only when the client has consumed the last, so a slow
 * client uses little memory and blocks no other.
 */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Entry } from '../entry.ts';
import { MAX_FOLLOWERS } from '../limits.ts';
import type { Followers } from './followers.ts';
import { HttpError } from './response.ts';

/** An idle stream gets a comment this often, by which both sides notice a dead connection. */
const KEEP_ALIVE_MS = 15_000;

export interface FollowRequest {
  readonly followers: Followers;
  readonly log: string;
  readonly from: number;
}

/**
 * Runs until the client is gone or `signal` is aborted.
 * @throws HttpError if the process has no room for another follower
 */
export async function followLog(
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
  for (let [next, hasMore] = [from, true]; !end.aborted;) {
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
