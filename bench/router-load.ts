/** Sends short bursts of GET requests to a proxy over connections that stay open, and measures its CPU time. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { BODY, HOST, SITE, USER_HEADER } from './router-layout.ts';

const CONNECTIONS = 32;
export const USERS = 1_000;

/** A running proxy. */
export interface Proxy {
  readonly port: number;
  /** The pid of the process that handles requests. */
  readonly worker: number;
}

export class RouterLoad implements Disposable {
  readonly #worker: number;
  readonly #requests: readonly string[];
  readonly #sockets: readonly Socket[];
  #sent = 0;
  #unsent = 0;
  #unanswered = 0;
  #end: (error?: Error) => void = () => undefined;

  constructor({ port, worker }: Proxy, path: string) {
    this.#worker = worker;
    this.#requests = Array.from(
      { length: USERS },
      (_, n) => `GET ${path} HTTP/1.1\r\nHost: ${SITE}\r\n${USER_HEADER}: user-${n}@example.org\r\n\r\n`,
    );
    this.#sockets = Array.from({ length: CONNECTIONS }, () => this.#connect(port));
  }

  /**
   * Sends `count` requests, one at a time on each connection, and returns the proxy's CPU time for each in µs.
   * @throws if a response is not a 200, or a connection closes
   */
  async cost(count: number): Promise<number> {
    for (const socket of this.#sockets) if (socket.connecting) await once(socket, 'connect');
    if (this.#sockets.some(({ destroyed }) => destroyed)) throw new Error('the proxy closed a connection');
    const before = cpuMicroseconds(this.#worker);
    await new Promise<void>((resolve, reject) => {
      this.#unsent = count;
      this.#unanswered = count;
      this.#end = (error) => (error === undefined ? resolve() : reject(error));
      for (const socket of this.#sockets) this.#send(socket);
    });
    return (cpuMicroseconds(this.#worker) - before) / count;
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #connect(port: number): Socket {
    const socket = connect({ host: HOST, port, noDelay: true }).setEncoding('latin1');
    let response = '';
    socket.on('error', (error) => this.#end(error));
    socket.on('close', () => this.#end(new Error('the proxy closed a connection')));
    socket.on('data', (text: string) => {
      response += text;
      if (!response.startsWith('HTTP/1.1 200 ')) this.#end(new Error(`the response was ${response}`));
      if (!response.endsWith(BODY)) return;
      response = '';
      this.#unanswered -= 1;
      if (this.#unanswered === 0) this.#end();
      else this.#send(socket);
    });
    return socket;
  }

  #send(socket: Socket): void {
    if (this.#unsent === 0) return;
    this.#unsent -= 1;
    this.#sent += 1;
    socket.write(this.#requests[this.#sent % USERS] ?? '');
  }
}

/** The scheduler counts in ns, whereas the times in `stat` advance in steps of 10 ms. */
function cpuMicroseconds(pid: number): number {
  return readdirSync(`/proc/${pid}/task`)
    .map((task) => Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'latin1'), 10) / 1e3)
    .reduce((sum, time) => sum + time, 0);
}
