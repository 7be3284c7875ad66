/** Serves HTTP and HTTPS on one port. A TLS connection starts with a byte that no HTTP request starts with. */
import { once } from 'node:events';
import type { Server as HttpServer } from 'node:http';
import type { Server as HttpsServer } from 'node:https';
import { createServer, type Socket } from 'node:net';
import { OperationError } from '@holdfast/base';

/** The record type that starts a TLS connection (RFC 8446, 5.1). */
const HANDSHAKE = 22;

export interface HttpAndHttpsServers {
  readonly plain: HttpServer;
  /** Gets the first bytes of each plain connection. If it returns a response, the connection ends with that. */
  readonly shortcut: (request: string, from: string) => Promise<string> | undefined;
  /** Called for each TLS connection. Without it only HTTP is served. */
  readonly secure: (() => Promise<HttpsServer>) | undefined;
}

export interface AgentListener {
  /** Closes the listener and all connections. */
  close(): void;
}

/**
 * Listens on `host`, or by default on every IPv4 and IPv6 address.
 * @throws OperationError if the port is in use
 */
export async function listenHttpAndHttps(
  servers: HttpAndHttpsServers,
  port: number,
  host?: string,
): Promise<AgentListener> {
  // The inner servers do not listen themselves, so they do not track their connections.
  const sockets = new Set<Socket>();
  const front = createServer((socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    socket.once('readable', () => dispatch(socket, servers));
  });
  front.listen(port, host);
  await once(front, 'listening').catch((cause: unknown) => {
    throw new OperationError(`the agent can't listen on port ${port} for probes`, { cause });
  });
  return {
    close: () => {
      front.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function dispatch(socket: Socket, { plain, shortcut, secure }: HttpAndHttpsServers): void {
  const begun = socket.read() as Buffer | null;
  if (begun === null) {
    // The client closed the connection without sending anything.
    socket.destroy();
    return;
  }
  const response = shortcut(begun.toString('latin1'), socket.remoteAddress ?? '');
  if (response !== undefined) {
    const close = (): void => void socket.destroy();
    response.then((text) => socket.write(text, close), close);
    return;
  }
  socket.unshift(begun);
  if (begun[0] !== HANDSHAKE) plain.emit('connection', socket);
  else if (secure === undefined) socket.destroy();
  else
    void secure().then(
      (server) => server.emit('connection', socket),
      () => socket.destroy(),
    );
}
