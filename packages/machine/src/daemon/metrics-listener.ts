/**
 * The address that Prometheus scrapes on a machine. It opens when a user first asks for it. From then on its token file
 * exists, and every controller listens on the same port again.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { isSameSecret, messageOf } from '@holdfast/base';
import { readIfThere, writeFileSafely } from '@holdfast/base/files';
import { METRICS_CONTENT_TYPE, type MetricsReport } from '@holdfast/base/metrics';
import type { MetricsEndpoint } from '@holdfast/engine/status';
import { SavedPorts } from '../platform/ports/saved-ports.ts';
import { scopeOf, type StateFolder } from '../platform/state/state-folder.ts';

const HOST = '127.0.0.1';
const TOKEN_BYTES = 24;

export class MetricsListener {
  readonly #folder: string;
  readonly #tokenFile: string;
  readonly #ports: SavedPorts;
  readonly #read: () => Promise<MetricsReport>;
  #listening: Promise<{ server: Server; port: number }> | undefined;
  #isClosed = false;

  constructor(state: StateFolder, read: () => Promise<MetricsReport>) {
    this.#folder = join(state.root, 'metrics');
    this.#tokenFile = join(this.#folder, 'token');
    // It has its own file, because a request can arrive while the platform rewrites the shared one.
    this.#ports = new SavedPorts(join(this.#folder, 'ports.json'), scopeOf(state));
    this.#read = read;
  }

  /** Listens if an earlier controller did. A failure shows as a failed scrape, and must not stop the application. */
  async resume(): Promise<void> {
    if (existsSync(this.#tokenFile)) await this.open().catch(() => undefined);
  }

  async open(): Promise<MetricsEndpoint> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    if ((await this.#token()) === '')
      await writeFileSafely(this.#tokenFile, randomBytes(TOKEN_BYTES).toString('base64url'));
    if (this.#isClosed) throw new Error('the application is stopping');
    this.#listening ??= this.#listen().catch((error: unknown) => {
      this.#listening = undefined;
      throw error;
    });
    return { address: `${HOST}:${(await this.#listening).port}`, tokenFile: this.#tokenFile };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const listening = await this.#listening?.catch(() => undefined);
    listening?.server.close().closeAllConnections();
  }

  /** The file is read for each request, so that replacing it takes effect at once. */
  async #token(): Promise<string> {
    return ((await readIfThere(this.#tokenFile)) ?? '').trim();
  }

  async #listen(): Promise<{ server: Server; port: number }> {
    const port = await this.#ports.port('metrics', HOST);
    const server = createServer((request, response) => {
      this.#respond(request, response).catch((error: unknown) =>
        response.writeHead(503, { 'content-type': 'text/plain' }).end(`${messageOf(error)}\n`),
      );
    });
    await once(server.listen(port, HOST), 'listening');
    return { server, port };
  }

  async #respond({ url = '', headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    const given = /^Bearer (.+)$/i.exec(headers.authorization ?? '')?.[1] ?? '';
    if (!isSameSecret(given, await this.#token())) {
      response.writeHead(401, { 'www-authenticate': 'Bearer' }).end();
      return;
    }
    if (url.split('?')[0] !== '/metrics') {
      response.writeHead(404).end();
      return;
    }
    const { text } = await this.#read();
    response.writeHead(200, { 'content-type': METRICS_CONTENT_TYPE }).end(text);
  }
}
