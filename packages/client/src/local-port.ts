/** A port on this machine's loopback interface, for connections that are relayed elsewhere. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { messageOf, UserError } from '@holdfast/base';

/** Connects a client with its server, and resolves when either side has closed. */
export type Relay = (socket: Socket, closed: AbortSignal) => Promise<void>;

/**
 * Accepts connections, and closes each once `serve` has finished with it.
 * @param port the default is any free one
 * @throws UserError when the port is taken or privileged
 */
export async function listen(
  serve: (socket: Socket, closed: AbortSignal) => Promise<unknown>,
  port = 0,
): Promise<{ port: number; close: () => Promise<void> }> {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (socket) => {
    const closed = new AbortController();
    sockets.add(socket.on('error', () => undefined));
    socket.once('close', () => {
      sockets.delete(socket);
      closed.abort();
    });
    void serve(socket, closed.signal).finally(() => socket.destroySoon());
  });
  await once(server.listen(port, '127.0.0.1'), 'listening').catch((error: unknown) => {
    if (port === 0) throw error;
    throw new UserError(`port ${port} cannot be used (${messageOf(error)}); choose another, or omit --port`);
  });
  const close = async (): Promise<void> => {
    for (const socket of sockets) socket.destroy();
    await server[Symbol.asyncDispose]();
  };
  return { port: (server.address() as AddressInfo).port, close };
}
