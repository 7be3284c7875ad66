/** The WebSocket of `exec` and `port-forward`, in which the first byte of each message is its channel. */
import { randomBytes } from 'node:crypto';
import type { Duplex, Writable } from 'node:stream';
import { clientFrame, frameOf, OPCODES } from './websocket-frames.ts';

/** Load balancers in front of an API server close idle connections, so it is pinged this often, in ms. */
const PING_INTERVAL = 5_000;

export class Channels {
  readonly #socket: Duplex;
  readonly #pings = setInterval(() => this.#frame(OPCODES.ping, Buffer.alloc(0)), PING_INTERVAL);

  constructor(socket: Duplex) {
    this.#socket = socket;
  }

  send(channel: number, bytes: Buffer, done?: () => void): void {
    this.#frame(OPCODES.binary, Buffer.concat([Buffer.of(channel), bytes]), done);
  }

  /** Yields the server's messages until it closes the connection. */
  async *messages(): AsyncGenerator<[channel: number | undefined, bytes: Buffer], void> {
    let pending: Buffer = Buffer.alloc(0);
    const parts: Buffer[] = [];
    for await (const chunk of this.#socket) {
      pending = Buffer.concat([pending, chunk as Buffer]);
      for (let frame = frameOf(pending); frame !== undefined; frame = frameOf(pending)) {
        pending = frame.rest;
        if (frame.opcode === OPCODES.close) return;
        if (frame.opcode === OPCODES.ping) this.#frame(OPCODES.pong, frame.payload);
        if (frame.opcode > OPCODES.close) continue;
        parts.push(frame.payload);
        if (!frame.isFinal) continue;
        const message = Buffer.concat(parts.splice(0));
        yield [message[0], message.subarray(1)];
      }
    }
  }

  readonly close = (): void => {
    clearInterval(this.#pings);
    this.#socket.destroy();
  };

  #frame(opcode: number, payload: Buffer, done?: () => void): void {
    this.#socket.write(clientFrame(opcode, payload, randomBytes(4)), () => done?.());
  }
}

/** Waiting for each write slows the sender down to the pace of its reader. */
export function written(stream: Writable, bytes: Buffer): Promise<void> {
  return new Promise((resolve, reject) =>
    stream.write(bytes, (error) => (error ? reject(error) : resolve())),
  );
}
