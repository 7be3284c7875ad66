/**
 * S3's API in memory, with the rules that a vendor documents:
 * - R2 refuses an upload unless all parts but the last have one size (developers.cloudflare.com/r2/objects/multipart-objects).
 * - R2's bucket lock refuses a write or a deletion before any condition is checked (developers.cloudflare.com/r2/api/error-codes).
 * - B2 responds to `If-None-Match` with NotImplemented, and keeps every version (backblaze.com/docs/cloud-storage-s3-compatible-api).
 */
import { randomUUID } from 'node:crypto';
import { element, textsOf } from '../../src/store/xml.ts';
import { download, serve, type Loopback, type Received, type Response } from './loopback.ts';
import type { Lock } from './lock.ts';

interface Version {
  readonly id: string;
  /** A delete marker has none. */
  readonly content?: Buffer;
  readonly write?: string;
}

export type Rules = 'R2' | 'B2' | 'neither conditions nor versions';

/** Cloudflare documents the status 403, and users report 409. */
interface BucketLock {
  readonly lock: Lock;
  readonly status: 403 | 409;
}

const LOCKED = 'ObjectLockedByBucketPolicy';
const PAGE = 1_000;
const WRITE = 'x-amz-meta-holdfast';
const error = (status: number, code: string): Response => ({
  status,
  body: `<Error>${element('Code', code)}</Error>`,
});

class S3Mock {
  readonly #rules: Rules;
  /** The versions of each key, newest first. */
  readonly #objects = new Map<string, Version[]>();
  readonly #uploads = new Map<string, { readonly write: string; readonly parts: Buffer[] }>();

  readonly #lock: BucketLock | undefined;

  constructor(rules: Rules, lock: BucketLock | undefined) {
    this.#rules = rules;
    this.#lock = lock;
  }

  respond(request: Received): Response {
    const { method, url, headers } = request;
    const key = decodeURIComponent(url.pathname.split('/').slice(2).join('/'));
    if (this.#rules !== 'R2' && 'if-none-match' in headers) return error(501, 'NotImplemented');
    if (key === '') return this.#ofBucket(request);
    return this.#refusal(method, key) ?? this.#ofObject(key, request);
  }

  #refusal(method: string, key: string): Response | undefined {
    const isRefused = !['GET', 'HEAD'].includes(method) && this.#lock?.lock.covers(key) === true;
    return isRefused ? error(this.#lock.status, LOCKED) : undefined;
  }

  #ofObject(key: string, request: Received): Response {
    const { method, url, headers, body } = request;
    if (url.searchParams.has('uploads') || url.searchParams.has('uploadId'))
      return this.#ofUpload(key, request);
    if (method === 'PUT') return this.#store(key, body, String(headers[WRITE]), request);
    const id = url.searchParams.get('versionId');
    return method === 'DELETE' ? this.#remove(key, id) : this.#read(key, id, request);
  }

  #read(key: string, wanted: string | null, request: Received): Response {
    const { id, content, write } = this.#objects.get(key)?.find((one) => one.id === (wanted ?? one.id)) ?? {};
    return content === undefined
      ? error(404, 'NoSuchKey')
      : download(request, content, { etag: `"${id}"`, [WRITE]: write });
  }

  #store(key: string, content: Buffer, write: string, { headers }: Received): Response {
    const versions = this.#objects.get(key) ?? [];
    const id = randomUUID();
    if ('if-none-match' in headers && versions[0]?.content !== undefined)
      return error(412, 'PreconditionFailed');
    this.#objects.set(key, [{ id, content, write }, ...versions]);
    this.#lock?.lock.add(key);
    return { headers: this.#rules === 'B2' ? { 'x-amz-version-id': id } : {} };
  }

  #remove(key: string, id: string | null): Response {
    const versions = this.#objects.get(key) ?? [];
    this.#objects.set(
      key,
      id === null ? [{ id: randomUUID() }, ...versions] : versions.filter((one) => one.id !== id),
    );
    return { status: 204 };
  }

  #ofUpload(key: string, request: Received): Response {
    const { method, url, headers, body } = request;
    const id = url.searchParams.get('uploadId') ?? randomUUID();
    if (url.searchParams.has('uploads')) this.#uploads.set(id, { write: String(headers[WRITE]), parts: [] });
    const upload = this.#uploads.get(id);
    if (upload === undefined) return error(404, 'NoSuchUpload');
    if (url.searchParams.has('uploads')) return { body: element('UploadId', id) };
    const { parts, write } = upload;
    if (method === 'PUT') parts[Number(url.searchParams.get('partNumber')) - 1] = body;
    else this.#uploads.delete(id);
    if (method !== 'POST') return { headers: { etag: '"part"' } };
    const isEven = parts.every(
      ({ length }, index) =>
        length === parts[0]?.length || (index === parts.length - 1 && length < (parts[0]?.length ?? 0)),
    );
    return isEven ? this.#store(key, Buffer.concat(parts), write, request) : error(400, 'InvalidPart');
  }

  #ofBucket({ url: { searchParams: query }, body }: Received): Response {
    if (query.has('delete')) {
      const errors = textsOf('Key', String(body)).map((key) =>
        this.#lock?.lock.covers(key) === true ? error(200, LOCKED).body : void this.#remove(key, null),
      );
      return { body: `<DeleteResult>${errors.join('')}</DeleteResult>` };
    }
    const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
    const keys = [...this.#objects.keys()]
      .filter((key) => key.startsWith(query.get('prefix') ?? '') && key > after)
      .toSorted();
    if (query.has('versions')) return { body: keys.map((key) => this.#versionsOf(key)).join('') };
    const page = keys.filter((key) => this.#objects.get(key)?.[0]?.content !== undefined).slice(0, PAGE);
    const next = page.length === PAGE ? element('NextContinuationToken', page.at(-1) ?? '') : '';
    return {
      body: `<ListBucketResult>${page.map((key) => element('Key', key)).join('')}${next}</ListBucketResult>`,
    };
  }

  #versionsOf(key: string): string {
    const xmlOf = ({ id, content }: Version): string => {
      const tag = content === undefined ? 'DeleteMarker' : 'Version';
      return `<${tag}>${element('Key', key)}${element('VersionId', id)}</${tag}>`;
    };
    return (this.#objects.get(key) ?? []).map(xmlOf).join('');
  }
}

/** @param pause stands for the time that a request takes */
export function s3Mock(rules: Rules, pause?: () => Promise<void>, lock?: BucketLock): Promise<Loopback> {
  const mock = new S3Mock(rules, lock);
  return serve(async (request) => {
    await pause?.();
    return mock.respond(request);
  });
}
