/** Repeats a request that has met a switchover, as "What applications must handle" in the manual says. */

export type Reply = readonly [status: number, body: string];

const CLOSED = 'The server closed the connection';
/** The text of error 1290. */
const READ_ONLY = 'running with the --read-only';

export function hasMetSwitchover([, body]: Reply): boolean {
  return body.includes(CLOSED) || body.includes(READ_ONLY);
}

/**
 * Repeats the request once. A write whose connection was closed may have committed, which the next check verifies. A write that was
 * refused must not have, so its duplicate stays a failure.
 */
export async function repeatAfter([, first]: Reply, post: () => Promise<Reply>): Promise<Reply> {
  const second = await post();
  return first.includes(CLOSED) && second[1].includes('Duplicate entry') ? [200, '{}'] : second;
}
