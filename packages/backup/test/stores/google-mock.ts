/**
 * The JSON API of Google Cloud Storage in memory, with the rules of cloud.google.com/storage/docs/performing-resumable-uploads: a part
 * is a multiple of 256 KiB, and only its start may be kept. It is also the metadata server that gives out its token.
 */
import { randomUUID } from 'node:crypto';
import { md5 } from '../../src/store/bucket-store.ts';
import { download, serve, type Loopback, type Received, type Response } from './loopback.ts';
import type { Lock } from './lock.ts';

interface About {
  readonly name: string;
  readonly metadata: object;
}

const PAGE = 1_000;
const UNIT = 256 * 1024;
const TOKEN = randomUUID();
const json = (value: object): Response => ({ body: JSON.stringify(value) });
/** cloud.google.com/storage/docs/bucket-lock */
const RETAINED = { status: 403, ...json({ error: { errors: [{ reason: 'retentionPolicyNotMet' }] } }) };

class GoogleMock {
  readonly #objects = new Map<string, About & { readonly content: Buffer; readonly etag: string }>();
  readonly #sessions = new Map<string, { readonly about: About; kept: Buffer; result?: Response }>();

  readonly #lock: Lock | undefined;

  constructor(lock: Lock | undefined) {
    this.#lock = lock;
  }

  respond(request: Received): Response {
    const { method, url, headers } = request;
    if (url.pathname.startsWith('/computeMetadata/') && headers['metadata-flavor'] === 'Google')
      return json({ access_token: TOKEN, expires_in: 3_599 });
    if (headers.authorization !== `Bearer ${TOKEN}`) return { status: 401 };
    if (method === 'POST') return this.#begin(request);
    if (method === 'PUT') return this.#continue(request);
    const name = decodeURIComponent(url.pathname.split('/')[6] ?? '');
    return name === '' ? this.#list(url.searchParams) : this.#ofObject(name, request);
  }

  #ofObject(name: string, request: Received): Response {
    const { content, metadata, etag } = this.#objects.get(name) ?? {};
    if (content === undefined) return { status: 404, body: 'No such object' };
    if (request.method === 'DELETE' && this.#lock?.covers(name) === true) return RETAINED;
    if (request.method === 'DELETE') return { status: this.#objects.delete(name) ? 204 : 404 };
    return request.url.searchParams.has('alt')
      ? download(request, content, { etag })
      : json({ name, metadata });
  }

  #begin({ url, headers, body }: Received): Response {
    if (url.searchParams.get('ifGenerationMatch') !== '0') return { status: 400 };
    if (url.searchParams.get('uploadType') === 'multipart') {
      const boundary = /boundary=(.*)/.exec(headers['content-type'] ?? '')?.[1];
      const parts = body.toString('latin1').split(`--${boundary}`);
      const [about = '', content = ''] = parts
        .slice(1)
        .map((part) => part.slice(part.indexOf('\r\n\r\n') + 4, -2));
      const { md5Hash, ...others } = JSON.parse(about) as About & { md5Hash: string };
      return this.#store(others, Buffer.from(content, 'latin1'), md5Hash);
    }
    const id = randomUUID();
    this.#sessions.set(id, { about: JSON.parse(String(body)) as About, kept: Buffer.alloc(0) });
    return { headers: { location: `${url.href}&upload_id=${id}` } };
  }

  #continue({ url, headers, body }: Received): Response {
    const session = this.#sessions.get(String(url.searchParams.get('upload_id')));
    if (session === undefined) return { status: 404 };
    if (session.result !== undefined) return session.result;
    const [, from, total] = /^bytes (\d+|\*)\S*\/(\d+|\*)$/.exec(String(headers['content-range'])) ?? [];
    const known = session.kept.length - Number(from);
    if (known < 0 || (total === '*' && body.length % UNIT !== 0)) return { status: 400 };
    session.kept = Buffer.concat([session.kept, body.subarray(known, known + 24 * UNIT)]);
    if (session.kept.length !== Number(total))
      return { status: 308, headers: { range: `bytes=0-${session.kept.length - 1}` } };
    return (session.result = this.#store(
      session.about,
      session.kept,
      String(headers['x-goog-hash']).slice('md5='.length),
    ));
  }

  #store(about: About, content: Buffer, hash: string): Response {
    if (hash !== md5(content)) return { status: 400 };
    if (this.#objects.has(about.name)) return { status: 412 };
    this.#objects.set(about.name, { ...about, content, etag: randomUUID() });
    this.#lock?.add(about.name);
    return json(about);
  }

  #list(query: URLSearchParams): Response {
    const from = query.get('pageToken') ?? query.get('startOffset') ?? '';
    const names = [...this.#objects.keys()]
      .filter((name) => name.startsWith(query.get('prefix') ?? '') && name >= from)
      .toSorted();
    const items = names.slice(0, PAGE).map((name) => ({ name }));
    return json({ items: items.length === 0 ? undefined : items, nextPageToken: names[PAGE] });
  }
}

/** With `env`, a client asks this mock for its token, and never the real metadata server. */
export async function googleMock(lock?: Lock): Promise<Loopback & { readonly env: Record<string, string> }> {
  const mock = new GoogleMock(lock);
  const server = await serve((request) => mock.respond(request));
  return { ...server, env: { GCE_METADATA_HOST: new URL(server.endpoint).host } };
}
