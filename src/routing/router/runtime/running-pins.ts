/** The users that a running router keeps at a server. */
import { isHeld } from '../config/ended-sessions.ts';
import { token } from '../config/haproxy-words.ts';
import { CommandRefused, type RuntimeSocket } from './runtime-socket.ts';

/** One server, by the service and its number in the configuration. */
export interface PinnedPlace {
  readonly service: string;
  readonly serverId: number;
}

/**
 * Frees the users pinned to a server: from their next request on they follow the table. A request in
 * flight at that moment pins its user again when it is answered.
 * @returns false for a stateless service, which has no pins to clear
 */
export async function clearPins(
  socket: RuntimeSocket,
  { service, serverId }: PinnedPlace,
  signal?: AbortSignal,
): Promise<boolean> {
  const command = `clear table ${token(service, 'service')} data.server_id eq ${serverId}`;
  const reply = await socket.ask(command, signal);
  if (reply !== '' && reply !== 'No such table') throw new CommandRefused(command, reply);
  return reply === '';
}

/** How many users are pinned to a server, without those whose session has ended; 0 for a stateless service. */
export async function countPins(
  socket: RuntimeSocket,
  { service, serverId }: PinnedPlace,
  signal?: AbortSignal,
): Promise<number> {
  const command = `show table ${token(service, 'service')} data.server_id eq ${serverId}`;
  let count = 0;
  let unfinished = '';
  for await (const part of socket.parts(command, signal)) {
    const lines = (unfinished + part).split('\n');
    unfinished = lines.pop() ?? '';
    count += lines.filter(isHeld).length;
  }
  return count;
}
