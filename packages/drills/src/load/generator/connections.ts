/** A pool of keep-alive connections, as a browser has. A new one is opened only when all others are busy. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { socketHost } from '@holdfast/base/network';
import {
  RESPONSE_TIMEOUT,
  ResponseReader,
  type HttpResponse,
  type ResponseExpectation,
} from './response-reader.ts';

export interface HttpMessage extends ResponseExpectation {
  /** The serialised request. */
  readonly bytes: string;
}

/** The request was abandoned because its response took too long. */
export class ResponseTimeout extends Error {
  override readonly name = 'AnswerLate';
}

/** The response, or the reason why there is none. */
export type RequestOutcome = HttpResponse | Error;

interface Exchange {
  readonly message: HttpMessage;
  readonly reader: ResponseReader;
  readonly done: (outcome: RequestOutcome) => void;
  readonly since: number;
  /** The connection was used before, so the server may have just closed it. */
  readonly isReused: boolean;
  isBegun: boolean;
}

const TIMEOUT_CHECK_INTERVAL = 500;

export class Connections {
  readonly #url: URL;
  readonly #idle: Socket[] = [];
  readonly #busy = new Map<Socket, Exchange>();
  readonly #watch: NodeJS.Timeout;

  constructor(url: string) {
    this.#url = new URL(url);
    this.#watch = setInterval(() => this.#endLate(), TIMEOUT_CHECK_INTERVAL);
  }

  send(message: HttpMessage, done: Exchange['done']): void {
    const socket = this.#idle.pop();
    this.#begin(socket ?? this.#connect(), { message, done, isReused: socket !== undefined });
  }

  /** Closes all connections, including those with a request in flight. */
  close(): void {
    clearInterval(this.#watch);
    this.abandon();
    for (const socket of this.#idle.splice(0)) socket.destroy();
  }

  /** Abandons the requests in flight. */
  abandon(): void {
    for (const socket of this.#busy.keys()) socket.destroy(new ResponseTimeout('given up'));
  }

  #begin(socket: Socket, { message, done, isReused }: Pick<Exchange, 'message' | 'done' | 'isReused'>): void {
    const reader = new ResponseReader(message);
    const since = performance.now();
    this.#busy.set(socket, { message, done, isReused, reader, since, isBegun: false });
    socket.write(message.bytes);
  }

  #connect(): Socket {
    const { port, protocol } = this.#url;
    const host = socketHost(this.#url);
    // The certificate is not verified, because it is for the application's public name and not for this address.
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
    if (exchange === undefined) {
      socket.destroy();
      return;
    }
    exchange.isBegun = true;
    try {
      const answer = exchange.reader.take(bytes);
      if (answer !== undefined) this.#finish(socket, answer);
    } catch (error) {
      socket.destroy(error as Error);
    }
  }

  #finish(socket: Socket, answer: HttpResponse): void {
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
    // An idle connection was closed just as the request went out. Browsers send it once more, and so does this.
    const isStale = exchange.isReused && !exchange.isBegun && !(error instanceof ResponseTimeout);
    if (answer !== undefined) exchange.done(answer);
    else if (isStale) this.#begin(this.#connect(), { ...exchange, isReused: false });
    else exchange.done(error);
  }

  #endLate(): void {
    const latest = performance.now() - RESPONSE_TIMEOUT;
    for (const [socket, { since, isBegun }] of this.#busy)
      if (since < latest) {
        const what = isBegun ? 'the response began, like a stream, but did not end' : 'no response';
        socket.destroy(new ResponseTimeout(`${what} within ${RESPONSE_TIMEOUT / 1000} s`));
      }
  }
}
