/** The requests that show whether a process responds. None has a timeout; see `WatchedProcess`. */
import { once } from 'node:events';
import { connect, type NetConnectOpts } from 'node:net';

/** Sends a text on a new connection, and resolves with the first part of the response, which is empty if the peer closes it. */
export async function firstResponse(
  to: NetConnectOpts,
  request: string,
  signal: AbortSignal,
): Promise<string> {
  const socket = connect(to).setEncoding('utf8');
  try {
    if (request !== '') socket.write(request);
    const [part = ''] = (await Promise.race([
      once(socket, 'data', { signal }),
      once(socket, 'end', { signal }),
    ])) as [string?];
    return part;
  } finally {
    socket.destroy();
  }
}

/** MariaDB greets a client before any login, privilege or lock is involved, and reports that it is full in the same way. */
export function probeGreeting(port: number, signal: AbortSignal): Promise<unknown> {
  return firstResponse({ host: '127.0.0.1', port }, '', signal);
}

/** These arguments give HAProxy's master a socket in its working directory, which stays valid when that folder is moved. */
export function masterSocketArguments(name: string): string[] {
  return ['-S', `unix@${name}.master,mode,600`];
}

/** This path is short enough for a socket, wherever the folder is. */
export function masterSocket(name: string, pid: number): string {
  return `/proc/${pid}/cwd/${name}.master`;
}

/**
 * HAProxy serves its sockets in the loop that forwards traffic. Unlike a listener for clients, they do not depend on `maxconn` or on a server.
 * @param sockets its runtime socket, and that of its master if it has one
 */
export async function probeHaproxy(sockets: readonly string[], signal: AbortSignal): Promise<void> {
  const replies = sockets.map((path) => firstResponse({ path }, 'show version\n', signal));
  // A socket that is missing must not cut short the wait for another.
  await Promise.allSettled(replies);
  await Promise.all(replies);
}
