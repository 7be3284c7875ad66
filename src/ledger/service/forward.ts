/** Passes what is to be written or signed on to the process that numbers entries, which a client need not know. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { request } from 'node:http';
import { later } from './answer.ts';

/** A leader answers every request within 10 s, unless it hangs or its node is gone. */
const SILENT_LEADER_MS = 12_000;
const FORWARDED = 'x-holdfast-forwarded';
/** The secret part of LEDGER_URL, for whoever cannot have it in a path that others write down. */
export const TOKEN_HEADER = 'x-holdfast-ledger-token';

/** These need the key or the origin of a log: `/logs/LOG` and the paths below it that are named here. */
const SIGNED = /^logs\/[^/]+(?:\/(?:checkpoint|proof|consistency))?$/;

/** A request is passed on only once, or two processes that take each other for the leader would go on for ever. */
export function isToForward({ method, headers }: IncomingMessage, path: readonly string[]): boolean {
  return headers[FORWARDED] === undefined && (method === 'POST' || SIGNED.test(path.join('/')));
}

/** @throws Refused when nobody answers there */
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
    reject(later(503, 'the process that numbers entries does not answer; send it again, with the same key'));
  outgoing.once('error', failed);
  outgoing.once('response', (answer) => {
    response.writeHead(answer.statusCode ?? 503, answer.headers);
    answer.pipe(response);
    answer.once('end', resolve).once('error', failed);
  });
  incoming.pipe(outgoing);
  await promise;
}
