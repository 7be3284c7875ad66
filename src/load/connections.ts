/** Connections that are kept between requests, as browsers keep them; a new one only when all others are at work. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { socketHost } from '../base/host-and-port.ts';
import { ANSWER_TIMEOUT, AnswerReader, type Answer, type Expected } from './answer-reader.ts';

export interface Message extends Expected {
  /** The whole request. */
  readonly bytes: string;
}

/** The request was given up since its answer stayed away for too long. */
export class AnswerLate extends Error {
  override readonly name = 'AnswerLate';
}

/** The answer, or why there is none. */
export type Outcome = Answer | Error;

interface Exchange {
  readonly message: Message;
  readonly reader: AnswerReader;
  readonly done: (outcome: Outcome) => void;
  readonly since: number;
  /** The connection has served before, and may have been closed by the other side just now. */
  readonly isReused: boolean;
  isBegun: boolean;
}

const LOOK_INTERVAL = 500;

export class Connections {
  readonly #url: URL;
  readonly #idle: Socket[] = [];
  readonly #busy = new Map<Socket, Exchange>();
  readonly #watch: NodeJS.Timeout;

  constructor(url: string) {
    this.#url = new URL(url);
    this.#watch = setInterval(() => this.#endLate(), LOOK_INTERVAL);
  }

  get busy(): number {
    return this.#busy.size;
  }

  send(message: Message, done: Exchange['done']): void {
    const socket = this.#idle.pop();
    this.#begin(socket ?? this.#connect(), { message, done, isReused: socket !== undefined });
  }

  /** Ends requests that are under way, too. */
  close(): void {
    clearInterval(this.#watch);
    this.abandon();
    for (const socket of this.#idle.splice(0)) socket.destroy();
  }

  /** Gives up what is under way. */
  abandon(): void {
    for (const socket of this.#busy.keys()) socket.destroy(new AnswerLate('given up'));
  }

  #begin(socket: Socket, { message, done, isReused }: Pick<Exchange, 'message' | 'done' | 'isReused'>): void {
    const reader = new AnswerReader(message);
    const since = performance.now();
    this.#busy.set(socket, { message, done, isReused, reader, since, isBegun: false });
    socket.write(message.bytes);
  }

  #connect(): Socket {
    const { port, protocol } = this.#url;
    const host = socketHost(this.#url);
    // The certificate is for the name by which users know the application, not for this address.
    const socket =
      protocol === 'https:'
        ? connectTls({ host, port: Number(port || 443), rejectUnauthorized: false })
        : connect({ host, port: Number(port || 80) });
    socket.setNoDelay(true);
    socket.on('data', (bytes: Buffer) => this.#read(socket, bytes));
    socket.on('error', (error) => this.#lose(socket, error));
    socket.on('close', () => this.#lose(socket, new Error('the connection was closed')));
    return socket;
  }

  #read(socket: Socket, bytes: Buffer): void {
    const exchange = this.#busy.get(socket);
    if (exchange === undefined) return void socket.destroy();
    exchange.isBegun = true;
    try {
      const answer = exchange.reader.take(bytes);
      if (answer !== undefined) this.#finish(socket, answer);
    } catch (error) {
      socket.destroy(error as Error);
    }
  }

  #finish(socket: Socket, answer: Answer): void {
    const exchange = this.#busy.get(socket);
    this.#busy.delete(socket);
    if (answer.mayGoOn) this.#idle.push(socket);
    else socket.destroy();
    exchange?.done(answer);
  }

  #lose(socket: Socket, error: Error): void {
    const at = this.#idle.indexOf(socket);
    if (at >= 0) this.#idle.splice(at, 1);
    const exchange = this.#busy.get(socket);
    this.#busy.delete(socket);
    if (exchange === undefined) return;
    const answer = exchange.reader.end();
    // Closed as it was unused, just when the request went out: as browsers do, it is sent once more.
    const isStale = exchange.isReused && !exchange.isBegun && !(error instanceof AnswerLate);
    if (answer !== undefined) exchange.done(answer);
    else if (isStale) this.#begin(this.#connect(), { ...exchange, isReused: false });
    else exchange.done(error);
  }

  #endLate(): void {
    const latest = performance.now() - ANSWER_TIMEOUT;
    for (const [socket, { since, isBegun }] of this.#busy)
      if (since < latest) {
        const what = isBegun ? 'the response began, like a stream, but did not end' : 'no answer';
        socket.destroy(new AnswerLate(`${what} within ${ANSWER_TIMEOUT / 1000} s`));
      }
  }
}
