/** Counts and clears the sticky sessions on one server of a running router. */
import { CommandRefused, token, type RuntimeSocket } from '@holdfast/base/haproxy';
import { isLiveEntry } from '../config/ended-sessions.ts';

/** A server, by its service and its numeric id. */
export interface StickyServerRef {
  readonly service: string;
  readonly serverId: number;
}

/**
 * Clears a server's sticky sessions, so that its users follow the table from their next request. A request in flight
 * recreates its user's entry when the response arrives.
 * @returns false for a stateless service, which has no stick table
 */
export async function clearStickySessions(
  socket: RuntimeSocket,
  { service, serverId }: StickyServerRef,
  signal?: AbortSignal,
): Promise<boolean> {
  const command = `clear table ${token(service, 'service')} data.server_id eq ${serverId}`;
  const reply = await socket.ask(command, signal);
  if (reply !== '' && reply !== 'No such table') throw new CommandRefused(command, reply);
  return reply === '';
}

/**
 * Returns the number of sticky sessions on a server, without those that have ended. It is 0 for a stateless service.
 */
export async function countStickySessions(
  socket: RuntimeSocket,
  { service, serverId }: StickyServerRef,
  signal?: AbortSignal,
): Promise<number> {
  const command = `show table ${token(service, 'service')} data.server_id eq ${serverId}`;
  let count = 0;
  let unfinished = '';
  for await (const part of socket.parts(command, signal)) {
    const lines = (unfinished + part).split('\n');
    unfinished = lines.pop() ?? '';
    count += lines.filter(isLiveEntry).length;
  }
  return count;
}
