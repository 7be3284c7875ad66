/** Forwards appends and signing requests to the leader, so that clients can use any ledger process. */
import { request, type IncomingMessage, type ServerResponse } from 'node:http';
import { retryLater } from './response.ts';

/** A leader answers every request within 10 s, unless it hangs or its node is gone. */
const SILENT_LEADER_MS = 12_000;
const FORWARDED = 'x-holdfast-forwarded';
/** An alternative to the secret in the path, for requests through proxies that log paths. */
export const TOKEN_HEADER = 'x-holdfast-ledger-token';

/** The paths that need a log's key or origin. */
const SIGNED = /^logs\/[^/]+(?:\/(?:checkpoint|proof|consistency))?$/;

/** A request is forwarded only once, or two processes that each took the other for the leader would loop forever. */
export function shouldForward({ method, headers }: IncomingMessage, path: readonly string[]): boolean {
  return headers[FORWARDED] === undefined && (method === 'POST' || SIGNED.test(path.join('/')));
}

/** @throws HttpError if the leader does not respond */
export async function forward(
  incoming: IncomingMessage,
  response: ServerResponse,
  leader: string,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const {
    'content-type': type = 'application/json',
    'content-length': length,
    [TOKEN_HEADER]: token,
  } = incoming.headers;
  const headers = {
    'content-type': type,
    [FORWARDED]: '1',
    ...(length && { 'content-length': length }),
    ...(token && { [TOKEN_HEADER]: token }),
  };
  const outgoing = request(`${leader}${incoming.url}`, {
    method: incoming.method,
    headers,
    agent: false,
    timeout: SILENT_LEADER_MS,
  });
  outgoing.once('timeout', () => outgoing.destroy(new Error('timed out')));
  const failed = (): void =>
    reject(retryLater(503, 'the sequencer is not responding; retry with the same key'));
  outgoing.once('error', failed);
  outgoing.once('response', (answer) => {
    response.writeHead(answer.statusCode ?? 503, answer.headers);
    answer.pipe(response);
    answer.once('end', resolve).once('error', failed);
  });
  incoming.pipe(outgoing);
  await promise;
}
