/** The errors and responses for a session that is temporarily unavailable. */
import type { ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';

/** A session cannot be read or written right now. Respond with 503. */
export class SessionUnavailableError extends Error {
  override readonly name = 'SessionUnavailableError';
  /** `unknown` means that the change was made here, but may still be lost. */
  readonly outcome: 'none' | 'unknown';
  /** Express, Koa and others use `status` and `headers` to respond to an uncaught error. */
  readonly status = 503;
  readonly headers = { 'retry-after': '1' } as const;

  constructor(message: string, outcome: 'none' | 'unknown' = 'none') {
    super(message);
    this.outcome = outcome;
  }
}

/** Responds with 503, or closes the connection if a response has already begun. */
export function respondUnavailable(response: ServerResponse, reason: string): void {
  respondWithText(response, 503, reason);
}

export function respondWithText(response: ServerResponse, status: number, reason: string): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  for (const name of response.getHeaderNames()) response.removeHeader(name);
  const retry = status === 503 ? { 'retry-after': '1' } : {};
  response.writeHead(status, { 'content-type': 'text/plain', ...retry }).end(`${reason}\n`);
}

/** Rejects an upgrade request on its raw socket. */
export function refuseUpgrade(socket: Duplex, status: 400 | 502 | 503): void {
  const reason = { 400: 'Bad Request', 502: 'Bad Gateway', 503: 'Service Unavailable' }[status];
  const retry = status === 503 ? 'Retry-After: 1\r\n' : '';
  socket.end(`HTTP/1.1 ${status} ${reason}\r\n${retry}Connection: close\r\nContent-Length: 0\r\n\r\n`);
}
