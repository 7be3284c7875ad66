/** The WebSocket of `exec` and `port-forward`, in which the first byte of each message is its channel. */
import type { Duplex, Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { ClientOptions, WebSocket } from 'ws';
import { apiError, KubeUnreachable } from '../kube-error.ts';

/** Load balancers in front of an API server close idle connections, so it is pinged this often, in ms. */
const PING_INTERVAL = 5_000;
const HANDSHAKE_TIMEOUT_MS = 10_000;

export interface ChannelRequest {
  /** The path and query. */
  readonly path: string;
  /** The version of Kubernetes' channel protocol. */
  readonly version: 'v4' | 'v5';
}

/**
 * @param attempt what the connection is for, in the words of an error
 * @throws KubeApiError, or KubeUnreachable
 */
export async function openChannels(
  server: string,
  { path, version }: ChannelRequest,
  options: ClientOptions,
  attempt: string,
): Promise<Channels> {
  // Most commands and daemons never need the library.
  const ws = await import('ws');
  const socket = new ws.WebSocket(`${server.replace(/\/$/, '')}${path}`, `${version}.channel.k8s.io`, {
    ...options,
    perMessageDeflate: false,
  });
  // Messages may arrive together with the handshake, so the stream must exist before it. Its reader gets any later error.
  const messages = ws
    .createWebSocketStream(socket, { readableObjectMode: true })
    .on('error', () => undefined);
  const { promise: opened, resolve, reject } = Promise.withResolvers<void>();
  const fail = (cause: Error): void =>
    reject(new KubeUnreachable(`Cannot ${attempt}: ${cause.message}`, { cause }));
  const timer = setTimeout(
    () => fail(new Error(`it took more than ${HANDSHAKE_TIMEOUT_MS / 1000} s`)),
    HANDSHAKE_TIMEOUT_MS,
  );
  socket.once('open', resolve).on('error', fail);
  socket.once('unexpected-response', (_, response) => {
    buffer(response).then((body) => reject(apiError(attempt, response.statusCode ?? 0, body)), fail);
  });
  try {
    await opened;
    return new Channels(socket, messages);
  } catch (error) {
    socket.terminate();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

export class Channels {
  readonly #socket: WebSocket;
  readonly #messages: Duplex;
  readonly #pings = setInterval(() => this.#socket.ping(), PING_INTERVAL);

  constructor(socket: WebSocket, messages: Duplex) {
    this.#socket = socket;
    this.#messages = messages;
  }

  /** A failure is ignored: a command may exit without reading its input, and its status must still be read. */
  send(channel: number, bytes: Buffer, done?: () => void): void {
    this.#socket.send(Buffer.concat([Buffer.of(channel), bytes]), () => done?.());
  }

  /** Yields the server's messages until it closes the connection. */
  async *messages(): AsyncGenerator<[channel: number | undefined, bytes: Buffer], void> {
    for await (const message of this.#messages as AsyncIterable<Buffer>)
      yield [message[0], message.subarray(1)];
  }

  readonly close = (): void => {
    clearInterval(this.#pings);
    this.#messages.destroy();
  };
}

/** Waiting for each write slows the sender down to the pace of its reader. */
export function written(stream: Writable, bytes: Buffer): Promise<void> {
  return new Promise((resolve, reject) =>
    stream.write(bytes, (error) => (error ? reject(error) : resolve())),
  );
}
