/** HTTP and HTTPS at one port: whoever speaks TLS begins with a byte that no HTTP request begins with. */
import { once } from 'node:events';
import type { Server as HttpServer } from 'node:http';
import type { Server as HttpsServer } from 'node:https';
import { createServer, type Socket } from 'node:net';
import { OperationError } from '../../base/errors.ts';

/** The type of a record that begins a TLS connection (RFC 8446, 5.1). */
const HANDSHAKE = 22;

export interface EitherServers {
  readonly plain: HttpServer;
  /** Without it only HTTP is spoken. Asked for each connection. */
  readonly secure: (() => Promise<HttpsServer>) | undefined;
}

export interface Listening {
  /** With all connections. */
  close(): void;
}

/** Without a host it listens on every address, IPv4 or IPv6. @throws OperationError when the port is taken */
export async function listenForEither(
  { plain, secure }: EitherServers,
  port: number,
  host?: string,
): Promise<Listening> {
  // Servers that do not listen themselves know nothing of their connections.
  const sockets = new Set<Socket>();
  const front = createServer((socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    socket.once('readable', () => passOn(socket, { plain, secure }));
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

function passOn(socket: Socket, { plain, secure }: EitherServers): void {
  const begun = socket.read() as Buffer | null;
  if (begun === null) {
    // It has ended without a word.
    socket.destroy();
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
