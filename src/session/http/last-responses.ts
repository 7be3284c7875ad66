/**
 * Responds to the requests that are running when the process exits, as it does after an uncaught exception. If their
 * connections only closed, the router would close the clients' too. Browsers and proxies then repeat a request, which
 * may have caused the crash and would crash the backup owner next.
 */
import type { ServerResponse } from 'node:http';

const BODY = 'The instance exited while it ran this request.\n';
const RESPONSE = `HTTP/1.1 502 Bad Gateway\r\nContent-Type: text/plain\r\nContent-Length: ${BODY.length}\r\nConnection: close\r\n\r\n${BODY}`;

const running = new Set<ServerResponse>();

/** Node writes to a socket at once if the kernel has room, so this works although the event loop has ended. */
process.on('exit', () => {
  for (const { headersSent, socket } of running)
    if (!headersSent && socket?.writable === true) socket.write(RESPONSE);
});

function forget(this: ServerResponse): void {
  running.delete(this);
}

export function respondAtExit(response: ServerResponse): void {
  running.add(response);
  response.on('close', forget);
}
