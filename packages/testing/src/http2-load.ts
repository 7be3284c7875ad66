/** HTTP/2 clients that send one request after another, and reconnect only after a GOAWAY. */
import { once } from 'node:events';
import {
  connect,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { think } from './think.ts';
import { LoadLoop } from './load-loop.ts';

export class Http2Client {
  readonly #origin: string;
  #session: ClientHttp2Session | undefined;
  /** Connections made. */
  connections = 0;

  /** @param origin `https://127.0.0.1:8443`, or `http:` for HTTP/2 in the clear */
  constructor(origin: string) {
    this.#origin = origin;
  }

  /** Whether it has a connection that still accepts requests. */
  get isConnected(): boolean {
    return this.#session !== undefined && !this.#session.closed && !this.#session.destroyed;
  }

  /**
   * Sends a request. As a browser does, it retries on a new connection when the server refused the stream while closing
   * the old one, because such a request was never processed.
   * @returns the status and body
   * @throws when the request fails
   */
  async ask(headers: OutgoingHttpHeaders): Promise<{ status: number; body: string }> {
    const session = this.#connected();
    const stream = session.request({ ':path': '/', ...headers });
    try {
      return await this.#answer(stream);
    } catch (error) {
      if (stream.rstCode !== constants.NGHTTP2_REFUSED_STREAM || !session.closed) throw error;
      return this.ask(headers);
    }
  }

  async #answer(stream: ClientHttp2Stream): Promise<{ status: number; body: string }> {
    const status = once(stream, 'response').then(([head]) =>
      Number((head as Record<string, unknown>)[constants.HTTP2_HEADER_STATUS]),
    );
    let body = '';
    stream.setEncoding('utf8').on('data', (text: string) => (body += text));
    const [found] = await Promise.all([status, once(stream, 'end')]);
    return { status: found, body };
  }

  [Symbol.dispose](): void {
    this.#session?.destroy();
  }

  #connected(): ClientHttp2Session {
    if (this.#session !== undefined && this.isConnected) return this.#session;
    this.connections += 1;
    const session = connect(this.#origin, { rejectUnauthorized: false });
    // Errors are reported by the requests.
    session.on('error', () => undefined);
    this.#session = session;
    return session;
  }
}

export class Http2Load extends LoadLoop {
  readonly failures: string[] = [];
  answered = 0;
  readonly clients: readonly Http2Client[];

  constructor(origin: string, users: readonly string[], path = '/') {
    super();
    const clients = users.map((user) => ({ user, client: new Http2Client(origin) }));
    this.clients = clients.map(({ client }) => client);
    for (const { user, client } of clients)
      this.repeat(async () => {
        const answer = await client.ask({ ':path': path, 'x-user': user }).catch(String);
        this.answered += 1;
        if (typeof answer === 'string') this.failures.push(answer);
        else if (answer.status !== 200) this.failures.push(`${answer.status} ${answer.body}`);
        await think(clients.length);
      });
  }

  override async end(): Promise<void> {
    await super.end();
    for (const client of this.clients) client[Symbol.dispose]();
  }
}
