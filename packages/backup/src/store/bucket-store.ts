/** Keeps objects in a bucket of any vendor. An upload that fails goes on at its last part, and a download at its last byte. */
import { createHash, randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { OperationError } from '@holdfast/base';
import { Locked, unlessLocked, type ObjectStore, type WriteOptions } from './object-store.ts';
import type { StoreClient, StoreRequest } from './store-client.ts';

/** One attempt to create an object. */
export interface Write {
  readonly key: string;
  /** It is stored with the object, so that a writer whose response was lost can tell its own object from another's. */
  readonly id: string;
  readonly signal: AbortSignal | undefined;
}

/** A vendor's API. Keys include the archive's path. */
export interface Bucket {
  readonly client: StoreClient;
  /** How many parts an upload may have. */
  readonly mostParts: number;
  /** @returns false if the key is taken, perhaps by this write */
  put(write: Write, body: Uint8Array): Promise<boolean>;
  /** Like `put`. All parts but the last have the same size. */
  upload(write: Write, parts: AsyncIterable<Buffer>): Promise<boolean>;
  download(key: string): StoreRequest;
  /** Returns the id of the write that has stored an object, '' if it has none, and undefined if there is no such object. */
  writeOf(key: string, signal?: AbortSignal): Promise<string | undefined>;
  list(prefix: string, after: string | undefined): AsyncIterable<string>;
  remove(key: string): Promise<void>;
  /** @returns false if the store has no request for several objects */
  removeAll?(keys: readonly string[]): Promise<boolean>;
}

const MEBIBYTE = 1024 ** 2;
const LEAST_PART_BYTES = 8 * MEBIBYTE;
/** This many requests at once hide most of a store's latency, because a busy day's log has 216,000 objects. */
const CONCURRENCY = 128;
/** A download is long work, which only its reader ends. */
const UNTIL_READ = new AbortController().signal;

export class BucketStore implements ObjectStore {
  readonly concurrency: number = CONCURRENCY;
  readonly #bucket: Bucket;
  readonly #prefix: string;
  /** An upload that had too many parts has shown that objects can be larger than this. */
  #largest = 0;

  /** @param path the folders of the archive in the bucket */
  constructor(bucket: Bucket, path: readonly string[]) {
    this.#bucket = bucket;
    this.#prefix = path.map((part) => `${part}/`).join('');
  }

  get location(): string {
    return this.#bucket.client.location;
  }

  get requestCount(): number {
    return this.#bucket.client.requests;
  }

  async create(
    name: string,
    content: Uint8Array | AsyncIterable<Uint8Array>,
    { signal, expectedBytes = 0 }: WriteOptions = {},
  ): Promise<boolean> {
    const bucket = this.#bucket;
    const write = { key: this.#prefix + name, id: randomBytes(12).toString('hex'), signal };
    const size = partBytes(Math.max(expectedBytes, this.#largest), bucket.mostParts);
    const parts = inParts(content instanceof Uint8Array ? [content] : content, size);
    try {
      const start = await parts.next();
      const first = start.done === true ? Buffer.alloc(0) : start.value;
      const storing =
        first.length < size ? bucket.put(write, first) : bucket.upload(write, this.#ahead(first, parts));
      if (await storing) return true;
      const stored = await bucket.writeOf(write.key, signal);
      if (stored === undefined) throw new OperationError(`${this.location} has not kept ${name}`);
      return stored === write.id;
    } finally {
      void parts.return().catch(() => undefined);
    }
  }

  /** Reads the next part while the previous one is sent. */
  async *#ahead(first: Buffer, rest: AsyncIterator<Buffer, void>): AsyncGenerator<Buffer, void> {
    for (let part: Buffer | void = first, count = 0; part !== undefined; count += 1) {
      if (count === this.#bucket.mostParts) {
        this.#largest = count * first.length;
        throw new OperationError('an object is larger than expected, so the next attempt sends larger parts');
      }
      const next = rest.next();
      // Its failure is thrown when its turn has come.
      next.catch(() => undefined);
      yield part;
      part = (await next).value;
    }
  }

  async read(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    const request = this.#bucket.download(this.#prefix + name);
    const response = await this.#bucket.client.open(request);
    return response && this.#resuming(name, request, response);
  }

  async *#resuming(
    name: string,
    request: StoreRequest,
    first: IncomingMessage,
  ): AsyncGenerator<Uint8Array, void> {
    const { client } = this.#bucket;
    let response = first;
    let offset = 0;
    let retry = client.retries(UNTIL_READ);
    for (;;) {
      const from = offset;
      try {
        for await (const chunk of response as AsyncIterable<Buffer>) {
          offset += chunk.length;
          yield chunk;
        }
        return;
      } catch (error) {
        if (offset === Number(first.headers['content-length'])) return;
        if (offset > from) retry = client.retries(UNTIL_READ);
        await retry(client.unreachable(error));
      }
      const headers = { ...request.headers, range: `bytes=${offset}-` };
      const rest = await client.open({ ...request, headers, signal: UNTIL_READ });
      if (!continues(rest, first, offset)) {
        rest?.destroy();
        throw new OperationError(`${this.location}/${name} was deleted or replaced while it was read`);
      }
      response = rest as IncomingMessage;
    }
  }

  async has(name: string): Promise<boolean> {
    return (await this.#bucket.writeOf(this.#prefix + name)) !== undefined;
  }

  async *list(folder: string, after?: string): AsyncGenerator<string, void> {
    const from = after === undefined ? undefined : this.#prefix + after;
    // Some stores list folders too.
    for await (const key of this.#bucket.list(`${this.#prefix}${folder}/`, from))
      if (!key.endsWith('/') && key > (from ?? '')) yield key.slice(this.#prefix.length);
  }

  remove(name: string): Promise<void> {
    return this.#bucket.remove(this.#prefix + name);
  }

  async removeAll(names: readonly string[]): Promise<void> {
    const keys = names.map((name) => this.#prefix + name);
    if (keys.length === 0 || (await this.#bucket.removeAll?.(keys)) === true) return;
    const removed: boolean[] = [];
    while (keys.length > 0)
      removed.push(
        ...(await Promise.all(
          keys.splice(0, CONCURRENCY).map((key) => unlessLocked(this.#bucket.remove(key))),
        )),
      );
    if (removed.includes(false)) throw new Locked(`some objects in ${this.location} are still locked`);
  }
}

function continues(rest: IncomingMessage | undefined, first: IncomingMessage, offset: number): boolean {
  const start = Number(/\d+/.exec(rest?.headers['content-range'] ?? '0')?.[0]);
  return rest !== undefined && start === offset && rest.headers.etag === first.headers.etag;
}

/** R2 requires all parts but the last to have one size, so that is chosen for an object twice as large as expected. */
export function partBytes(expectedBytes: number, mostParts: number): number {
  return Math.max(LEAST_PART_BYTES, Math.ceil((2 * expectedBytes) / mostParts / MEBIBYTE) * MEBIBYTE);
}

async function* inParts(
  source: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  bytes: number,
): AsyncGenerator<Buffer, void> {
  let held = [] as Uint8Array[];
  let size = 0;
  for await (let chunk of source) {
    while (size + chunk.length >= bytes) {
      const missing = bytes - size;
      const part = Buffer.concat([...held, chunk.subarray(0, missing)]);
      held = [];
      size = 0;
      chunk = chunk.subarray(missing);
      yield part;
    }
    held.push(chunk);
    size += chunk.length;
  }
  if (size > 0) yield Buffer.concat(held);
}

export function md5(body: Uint8Array): string {
  return createHash('md5').update(body).digest('base64');
}

/** Returns the URL of a key, or without one that of the bucket. */
export function urlOf(bucket: string, key = '', query: Readonly<Record<string, string>> = {}): string {
  const search = new URLSearchParams(query).toString().replaceAll('+', '%20');
  const path = key.split('/').map(encodeURIComponent).join('/');
  return `${bucket}${key === '' ? '' : '/'}${path}${search === '' ? '' : '?'}${search}`;
}
