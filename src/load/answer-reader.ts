/** Reads answers of HTTP/1.1 (RFC 9112) from the bytes of one connection, with little work for each. Pure. */

export interface Answer {
  readonly status: number;
  /** The values of its Set-Cookie headers. */
  readonly cookies: readonly string[];
  /** Empty unless it was wanted. */
  readonly body: string;
  /** The status line and headers as they came; only if the body was wanted. */
  readonly headers?: string;
  /** Seconds after which to ask again, of an answer that says so. */
  readonly retryAfter?: number;
  /** Whether the connection can be used for the next request. */
  readonly mayGoOn: boolean;
}

export interface Expected {
  /** The answer to HEAD has no body, whatever its headers say. */
  readonly isHead: boolean;
  readonly wantsBody: boolean;
  /** An event stream that answers a GET never ends, so it counts as answered with its headers. */
  readonly isGet?: boolean;
}

/** How long an answer may take at all; ms. */
export const ANSWER_TIMEOUT = 10_000;

export function isEventStream(contentType: string): boolean {
  return /^text\/event-stream\b/i.test(contentType);
}

type Phase = 'head' | 'counted' | 'chunk-size' | 'chunk' | 'chunk-end' | 'trailer' | 'rest' | 'done';

const NOTHING: Buffer = Buffer.alloc(0);
const MOST_HEAD_BYTES = 1_000_000;
const UNAVAILABLE = 503;
const EVENT_STREAM = /\r\ncontent-type: *text\/event-stream\b/i;

export class AnswerReader {
  readonly #expected: Expected;
  #phase: Phase = 'head';
  #unread = NOTHING;
  /** Bytes of the body, or of its chunk, that are still to come. */
  #left = 0;
  #head: Omit<Answer, 'body'> | undefined;
  readonly #body: Buffer[] = [];

  constructor(expected: Expected) {
    this.#expected = expected;
  }

  /** @returns the answer once it is complete. @throws for what is no HTTP */
  take(bytes: Buffer): Answer | undefined {
    this.#unread = this.#unread.length === 0 ? bytes : Buffer.concat([this.#unread, bytes]);
    while (this.#phase !== 'done' && this.#advance());
    return this.#phase === 'done' ? this.#answer() : undefined;
  }

  /** The connection has ended. @returns the answer if that is how it ends */
  end(): Answer | undefined {
    return this.#phase === 'rest' ? this.#answer() : undefined;
  }

  #answer(): Answer | undefined {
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
    if (end < 0 && this.#unread.length > MOST_HEAD_BYTES) throw new Error('the answer is no HTTP');
    if (end < 0) return false;
    const text = this.#unread.toString('latin1', 0, end);
    this.#unread = this.#unread.subarray(end + 4);
    const status = Number(/^HTTP\/1\.[01] (\d{3})/.exec(text)?.[1]);
    if (Number.isNaN(status)) throw new Error('the answer is no HTTP');
    // Interim answers (RFC 9110, section 15.2) say nothing yet.
    return status < 200 || this.#enter(this.#beginBody(status, text));
  }

  #beginBody(status: number, text: string): Phase {
    const isEndless = this.#expected.isGet === true && EVENT_STREAM.test(text);
    const phase = isEndless ? 'done' : this.#bodyPhase(status, text);
    const mayGoOn = !isEndless && phase !== 'rest' && !/close/i.test(headerOf(text, 'connection') ?? '');
    const cookies = [...text.matchAll(/\r\nset-cookie: *([^\r]*)/gi)].map(([, value = '']) => value);
    const retryAfter = status === UNAVAILABLE ? retryAfterOf(text) : undefined;
    this.#head = { status, cookies, mayGoOn, ...(retryAfter && { retryAfter: Number(retryAfter) }) };
    if (this.#expected.wantsBody) this.#head = { ...this.#head, headers: text };
    return phase;
  }

  /** How the body begins, if there is one (RFC 9112, section 6.3). */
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
    if (Number.isNaN(this.#left)) throw new Error('the answer has a wrong chunk');
    return this.#enter(this.#left === 0 ? 'trailer' : 'chunk');
  }

  #readTrailer(): boolean {
    const line = this.#line();
    return line !== undefined && this.#enter(line === '' ? 'done' : 'trailer');
  }

  #readBody(next: Phase): boolean {
    const part = this.#unread.subarray(0, Math.min(this.#left, this.#unread.length));
    if (this.#expected.wantsBody && part.length > 0) this.#body.push(part);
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

/** @param name has only letters, digits, `-` and `_` */
export function headerOf(head: string, name: string): string | undefined {
  return new RegExp(`\\r\\n${name}: *([^\\r]*)`, 'i').exec(head)?.[1];
}
