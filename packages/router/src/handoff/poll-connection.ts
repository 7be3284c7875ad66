/**
 * Repeats one GET request on one connection. A controller polls hundreds of instances every second, and Node's HTTP
 * client takes several times the CPU of the socket for each. This reads only the plainest response: status 200, with a
 * `Content-Length` or one chunk. The caller sends the request in the usual way after anything else.
 */
import { validateHeaderValue } from 'node:http';
import { connect, type Socket } from 'node:net';
import { urlToHttpOptions } from 'node:url';

const NOT_PLAIN = Symbol('not plain');
const MOST_BYTES = 65_536;
/** After a response that is not plain, this many polls are left to the caller, so that few are sent twice. */
const SKIPS = 20;
/** Each read is turned into a string at once, so all connections can share this. */
const readBuffer = Buffer.allocUnsafe(MOST_BYTES);

export class PollConnection {
  readonly #url: URL;
  readonly #request: string;
  readonly #timeoutMs: number;
  #open: { readonly socket: Socket; readonly timer: NodeJS.Timeout } | undefined;
  #response: PromiseWithResolvers<string | undefined> | undefined;
  /** What has arrived of the response, one character for each byte. */
  #received = '';
  #skips = 0;

  /** @param timeoutMs limits each exchange, and the time for which an unused connection stays open */
  constructor(url: string, authorization: string, timeoutMs: number) {
    validateHeaderValue('authorization', authorization);
    this.#url = new URL(url);
    this.#request = `GET ${this.#url.pathname} HTTP/1.1\r\nauthorization: ${authorization}\r\nHost: ${this.#url.host}\r\n\r\n`;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Returns the body, or undefined if the connection has failed or the response is not plain. Calls must not overlap.
   * @throws if the response is late
   */
  get(): Promise<string | undefined> {
    if (this.#skips-- > 0) return Promise.resolve(undefined);
    this.#open ??= this.#connect();
    const { socket, timer } = this.#open;
    this.#response = Promise.withResolvers();
    timer.refresh();
    socket.write(this.#request, 'latin1');
    return this.#response.promise;
  }

  #connect(): { readonly socket: Socket; readonly timer: NodeJS.Timeout } {
    const { hostname, port = 80 } = urlToHttpOptions(this.#url);
    const onread = { buffer: readBuffer, callback: (bytes: number) => this.#read(bytes) };
    const socket = connect({ host: hostname ?? '', port: Number(port), noDelay: true, onread }).unref();
    const end = (): void => {
      if (this.#open?.socket === socket) this.#close();
    };
    socket.on('error', end).on('end', end);
    const timer = setTimeout(() => {
      this.#response?.reject(new Error(`no response within ${this.#timeoutMs} ms`));
      this.#close();
    }, this.#timeoutMs).unref();
    return { socket, timer };
  }

  #read(bytes: number): boolean {
    this.#received += readBuffer.toString('latin1', 0, bytes);
    const text = this.#received;
    const body = this.#response === undefined || text.length > MOST_BYTES ? NOT_PLAIN : plainBody(text);
    if (body === NOT_PLAIN) {
      this.#skips = SKIPS;
      this.#close();
    } else if (body !== undefined) {
      this.#response?.resolve(Buffer.from(body, 'latin1').toString());
      this.#response = undefined;
      this.#received = '';
    }
    return true;
  }

  #close(): void {
    clearTimeout(this.#open?.timer);
    this.#open?.socket.destroy();
    this.#response?.resolve(undefined);
    this.#open = undefined;
    this.#response = undefined;
    this.#received = '';
  }
}

/** Returns undefined while the response is incomplete. See RFC 9112, sections 6.3 and 7.1. */
function plainBody(text: string): string | typeof NOT_PLAIN | undefined {
  const headEnd = text.indexOf('\r\n\r\n');
  if (headEnd === -1) return undefined;
  const head = text.slice(0, headEnd);
  const rest = text.slice(headEnd + 4);
  if (!head.startsWith('HTTP/1.1 200 ')) return NOT_PLAIN;
  if (/^transfer-encoding: *chunked$/im.test(head)) return onlyChunk(rest);
  const length = Number(/^content-length: *(\d+)$/im.exec(head)?.[1]);
  if (rest.length < length) return undefined;
  return rest.length === length ? rest : NOT_PLAIN;
}

function onlyChunk(body: string): string | typeof NOT_PLAIN | undefined {
  if (!body.endsWith('\r\n\r\n')) return undefined;
  const [, size = '', chunk] = /^([\da-f]+)\r\n([^]*)\r\n0\r\n\r\n$/i.exec(body) ?? [];
  return chunk?.length === Number.parseInt(size, 16) ? chunk : NOT_PLAIN;
}
