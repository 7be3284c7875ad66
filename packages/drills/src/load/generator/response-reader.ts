/**
 * An incremental parser for HTTP/1.1 responses (RFC 9112). It does as little as possible, because its CPU time distorts
 * the measurement. Pure.
 */

export interface HttpResponse {
  readonly status: number;
  /** The values of its Set-Cookie headers. */
  readonly cookies: readonly string[];
  /** Empty unless `wantsBody` or `isPage` is set. */
  readonly body: string;
  /** It is HTML, and `wantsPage` is set. */
  readonly isPage?: true;
  /** The raw status line and headers, present only if `wantsBody` is set. */
  readonly headers?: string;
  /** The Retry-After of a 503 response, in seconds. */
  readonly retryAfter?: number;
  /** Whether the connection can be reused. */
  readonly mayGoOn: boolean;
}

export interface ResponseExpectation {
  /** A response to HEAD has no body, whatever its headers say. */
  readonly isHead: boolean;
  readonly wantsBody: boolean;
  /** The body is wanted if it is HTML. */
  readonly wantsPage?: boolean;
  /** An event stream in response to a GET never ends, so it counts as complete with its headers. */
  readonly isGet?: boolean;
}

/** The timeout for a response, in ms. */
export const RESPONSE_TIMEOUT = 10_000;

export function isEventStream(contentType: string): boolean {
  return /^text\/event-stream\b/i.test(contentType);
}

type Phase = 'head' | 'counted' | 'chunk-size' | 'chunk' | 'chunk-end' | 'trailer' | 'rest' | 'done';

const NOTHING: Buffer = Buffer.alloc(0);
const MOST_HEAD_BYTES = 1_000_000;
const UNAVAILABLE = 503;
const EVENT_STREAM = /\r\ncontent-type: *text\/event-stream\b/i;
const HTML = /\r\ncontent-type: *text\/html\b/i;

export class ResponseReader {
  readonly #expected: ResponseExpectation;
  #phase: Phase = 'head';
  #unread = NOTHING;
  /** The remaining bytes of the body or of the current chunk. */
  #left = 0;
  #head: Omit<HttpResponse, 'body'> | undefined;
  readonly #body: Buffer[] = [];

  constructor(expected: ResponseExpectation) {
    this.#expected = expected;
  }

  /**
   * Consumes bytes.
   * @returns the response once it is complete
   * @throws when the bytes are not HTTP
   */
  take(bytes: Buffer): HttpResponse | undefined {
    this.#unread = this.#unread.length === 0 ? bytes : Buffer.concat([this.#unread, bytes]);
    while (this.#phase !== 'done' && this.#advance());
    return this.#phase === 'done' ? this.#answer() : undefined;
  }

  /**
   * Reports the end of the connection.
   * @returns the response if its body is delimited by that
   */
  end(): HttpResponse | undefined {
    return this.#phase === 'rest' ? this.#answer() : undefined;
  }

  #answer(): HttpResponse | undefined {
    return this.#head && { ...this.#head, body: Buffer.concat(this.#body).toString('utf8') };
  }

  /** @returns whether there may be more to read */
  #advance(): boolean {
    switch (this.#phase) {
      case 'head':
        return this.#readHead();
      case 'chunk-size':
        return this.#readChunkSize();
      case 'counted':
        return this.#readBody('done');
      case 'chunk':
        return this.#readBody('chunk-end');
      case 'chunk-end':
        return this.#line() !== undefined && this.#enter('chunk-size');
      case 'trailer':
        return this.#readTrailer();
      case 'rest':
        this.#left = Infinity;
        return this.#readBody('done');
      case 'done':
        return false;
    }
  }

  #enter(phase: Phase): true {
    this.#phase = phase;
    return true;
  }

  #readHead(): boolean {
    const end = this.#unread.indexOf('\r\n\r\n');
    if (end < 0 && this.#unread.length > MOST_HEAD_BYTES) throw new Error('the response is not HTTP');
    if (end < 0) return false;
    const text = this.#unread.toString('latin1', 0, end);
    this.#unread = this.#unread.subarray(end + 4);
    const status = Number(/^HTTP\/1\.[01] (\d{3})/.exec(text)?.[1]);
    if (Number.isNaN(status)) throw new Error('the response is not HTTP');
    // Informational responses (RFC 9110, section 15.2) are skipped.
    return status < 200 || this.#enter(this.#beginBody(status, text));
  }

  #beginBody(status: number, text: string): Phase {
    const isEndless = this.#expected.isGet === true && EVENT_STREAM.test(text);
    const phase = isEndless ? 'done' : this.#bodyPhase(status, text);
    const mayContinue = !isEndless && phase !== 'rest' && !/close/i.test(headerOf(text, 'connection') ?? '');
    const cookies = [...text.matchAll(/\r\nset-cookie: *([^\r]*)/gi)].map(([, value = '']) => value);
    const retryAfter = status === UNAVAILABLE ? retryAfterOf(text) : undefined;
    this.#head = {
      status,
      cookies,
      mayGoOn: mayContinue,
      ...(retryAfter && { retryAfter: Number(retryAfter) }),
      ...(this.#expected.wantsPage === true && HTML.test(text) && { isPage: true }),
    };
    if (this.#expected.wantsBody) this.#head = { ...this.#head, headers: text };
    return phase;
  }

  /** Determines how the body is framed, if there is one (RFC 9112, section 6.3). */
  #bodyPhase(status: number, text: string): Phase {
    if (this.#expected.isHead || status === 204 || status === 304) return 'done';
    if (/chunked/i.test(headerOf(text, 'transfer-encoding') ?? '')) return 'chunk-size';
    const length = headerOf(text, 'content-length');
    if (length === undefined) return 'rest';
    this.#left = Number(length);
    return this.#left === 0 ? 'done' : 'counted';
  }

  #readChunkSize(): boolean {
    const line = this.#line();
    if (line === undefined) return false;
    this.#left = Number.parseInt(line, 16);
    if (Number.isNaN(this.#left)) throw new Error('the response has an invalid chunk');
    return this.#enter(this.#left === 0 ? 'trailer' : 'chunk');
  }

  #readTrailer(): boolean {
    const line = this.#line();
    return line !== undefined && this.#enter(line === '' ? 'done' : 'trailer');
  }

  #readBody(next: Phase): boolean {
    const part = this.#unread.subarray(0, Math.min(this.#left, this.#unread.length));
    const isWanted = this.#expected.wantsBody || this.#head?.isPage === true;
    if (isWanted && part.length > 0) this.#body.push(part);
    this.#left -= part.length;
    this.#unread = this.#unread.subarray(part.length);
    return this.#left === 0 && this.#enter(next);
  }

  #line(): string | undefined {
    const end = this.#unread.indexOf('\r\n');
    if (end < 0) return undefined;
    const line = this.#unread.toString('latin1', 0, end);
    this.#unread = this.#unread.subarray(end + 2);
    return line;
  }
}

function retryAfterOf(head: string): string | undefined {
  return /^\d+$/.exec(headerOf(head, 'retry-after') ?? '')?.[0];
}

/** @param name must consist of letters, digits, `-` and `_` */
export function headerOf(head: string, name: string): string | undefined {
  return new RegExp(`\\r\\n${name}: *([^\\r]*)`, 'i').exec(head)?.[1];
}
