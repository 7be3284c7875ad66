/**
 * A client for HAProxy's runtime socket in non-interactive mode, which uses one connection for each command. The reply
 * is everything until HAProxy closes the connection, and a complete reply ends with a line break.
 */
import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { errorCode, OperationError } from '../errors.ts';
import { pollUntil } from '../poll.ts';

/** The inactivity timeout within one command. */
const SILENCE_TIMEOUT_MS = 5_000;

/** HAProxy did not respond, because it is down, starting or hung. A retry may succeed. */
export class RouterUnreachable extends OperationError {}

/** HAProxy rejected a command. `reply` has its message. */
export class CommandRefused extends OperationError {
  readonly reply: string;
  constructor(command: string, reply: string) {
    super(`The router refused "${firstLine(command)}": ${reply}`);
    this.reply = reply;
  }
}

export class RuntimeSocket {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Sends a command and returns the trimmed reply. Commands may be joined with `;`. HAProxy does not mark errors, so
   * use `tell` for commands that are silent on success.
   * @throws RouterUnreachable
   */
  async ask(command: string, signal?: AbortSignal): Promise<string> {
    let reply = '';
    for await (const part of this.parts(command, signal)) reply += part;
    return reply.trim();
  }

  /**
   * Sends several commands over one connection. Each must have a non-empty reply without empty lines, because HAProxy
   * separates replies with one.
   * @throws RouterUnreachable, CommandRefused
   */
  async askAll(commands: readonly string[], signal?: AbortSignal): Promise<string[]> {
    const reply = await this.ask(commands.join('; '), signal);
    const replies = reply.split(/\n{2,}/);
    if (replies.length !== commands.length) throw new CommandRefused(commands.join('; '), reply);
    return replies;
  }

  /**
   * Sends a command that is silent on success.
   * @throws CommandRefused, RouterUnreachable
   */
  async tell(command: string, signal?: AbortSignal): Promise<void> {
    const reply = await this.ask(command, signal);
    if (reply !== '') throw new CommandRefused(command, reply);
  }

  /**
   * Streams a reply that may be long.
   * @throws RouterUnreachable
   */
  async *parts(command: string, signal?: AbortSignal): AsyncGenerator<string> {
    signal?.throwIfAborted();
    let socket: Socket | undefined;
    let last = '';
    try {
      socket = await connect(this.#path, signal);
      if (signal !== undefined) addAbortSignal(signal, socket);
      socket.write(`${command}\n`);
      for await (const part of socket) {
        last = String(part);
        yield last;
      }
    } catch (cause) {
      signal?.throwIfAborted();
      throw new RouterUnreachable(`The router does not answer at ${this.#path}: ${String(cause)}`, { cause });
    } finally {
      socket?.destroy();
    }
    if (!last.endsWith('\n')) {
      throw new RouterUnreachable(
        `The router closed the connection during its reply to "${firstLine(command)}"`,
      );
    }
  }
}

/** HAProxy serves ten clients at once. Unlike TCP, a Unix socket with a full backlog fails at once, so this waits. */
async function connect(path: string, signal: AbortSignal | undefined): Promise<Socket> {
  // The first attempt nearly always succeeds, and needs none of the timers that polling creates.
  const socket =
    (await connectUnlessFull(path)) ??
    (await pollUntil(() => connectUnlessFull(path), { interval: 10, timeout: SILENCE_TIMEOUT_MS, signal }));
  if (socket === undefined) throw new Error(`its backlog was full for ${SILENCE_TIMEOUT_MS} ms`);
  return socket
    .setEncoding('utf8')
    .setTimeout(SILENCE_TIMEOUT_MS, () => socket.destroy(new Error(`silent for ${SILENCE_TIMEOUT_MS} ms`)));
}

async function connectUnlessFull(path: string): Promise<Socket | undefined> {
  const socket = createConnection(path);
  try {
    await once(socket, 'connect');
    return socket;
  } catch (error) {
    if (errorCode(error) === 'EAGAIN') return undefined;
    throw error;
  }
}

function firstLine(text: string): string {
  return text.split('\n', 1)[0] ?? '';
}
