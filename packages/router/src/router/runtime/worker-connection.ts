/**
 * An interactive connection to the runtime socket. A reload gives the socket to the next worker, but a connection that is open
 * stays with its worker, and keeps that from exiting until it is closed.
 */
import { createConnection, type Socket } from 'node:net';
import { RouterUnreachable } from '@holdfast/base/haproxy';

const PROMPT = '\n> ';
/** The inactivity timeout, in ms. */
const SILENCE_TIMEOUT_MS = 5_000;

export class WorkerConnection implements Disposable {
  readonly #socket: Socket;
  readonly #parts: AsyncIterator<string>;

  /** @throws RouterUnreachable */
  static async open(path: string): Promise<WorkerConnection> {
    const connection = new WorkerConnection(path);
    await connection.ask('prompt');
    return connection;
  }

  private constructor(path: string) {
    const socket = createConnection(path).setEncoding('utf8').unref();
    // An error between two commands fails the next one.
    socket.on('error', () => undefined).setTimeout(SILENCE_TIMEOUT_MS, () => socket.destroy());
    this.#socket = socket;
    this.#parts = socket[Symbol.asyncIterator]();
  }

  /**
   * Sends one command, and returns the trimmed reply.
   * @throws RouterUnreachable, after which the connection is closed
   */
  async ask(command: string): Promise<string> {
    this.#socket.ref().write(`${command}\n`);
    let reply = '';
    while (!reply.endsWith(PROMPT)) {
      const part = await this.#parts.next().catch(() => undefined);
      if (part === undefined || part.done === true)
        throw new RouterUnreachable(`The router closed the connection during its reply to "${command}"`);
      reply += part.value;
    }
    this.#socket.unref();
    return reply.slice(0, -PROMPT.length).trim();
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}
