/**
 * Azure's Blob API in memory, with a container's retention policy, which the emulator lacks
 * (learn.microsoft.com/azure/storage/blobs/immutable-storage-overview). It checks no signature.
 */
import { element, textsOf } from '../../src/store/xml.ts';
import type { Lock } from './lock.ts';
import { download, serve, type Loopback, type Response } from './loopback.ts';

const WRITE = 'x-ms-meta-holdfast';
const error = (status: number, code: string): Response => ({ status, headers: { 'x-ms-error-code': code } });

export function azureMock(lock: Lock): Promise<Loopback> {
  const blobs = new Map<string, { readonly content: Buffer; readonly write: string }>();
  const blocks = new Map<string | null, Buffer>();
  const list = (query: URLSearchParams): Response => {
    const prefix = query.get('prefix') ?? '';
    const cut = (name: string): string =>
      query.has('delimiter') ? name.slice(0, name.indexOf('/', prefix.length) + 1 || undefined) : name;
    const names = new Set([...blobs.keys()].filter((name) => name.startsWith(prefix)).map(cut));
    return { body: [...names].map((name) => element('Name', name)).join('') };
  };
  return serve((request) => {
    const { method, url, headers, body } = request;
    const key = decodeURIComponent(url.pathname.split('/').slice(2).join('/'));
    const operation = url.searchParams.get('comp');
    const blob = blobs.get(key);
    if (operation === 'list') return list(url.searchParams);
    if (['PUT', 'DELETE'].includes(method) && lock.covers(key)) return error(409, 'BlobImmutableDueToPolicy');
    if (method !== 'PUT') {
      if (blob === undefined) return error(404, 'BlobNotFound');
      if (method === 'DELETE') blobs.delete(key);
      return download(request, blob.content, { [WRITE]: blob.write });
    }
    if (operation === 'block') blocks.set(url.searchParams.get('blockid'), body);
    else if (blob === undefined) {
      const content =
        operation === null
          ? body
          : Buffer.concat(textsOf('Latest', String(body)).flatMap((id) => blocks.get(id) ?? []));
      blobs.set(key, { content, write: String(headers[WRITE]) });
      lock.add(key);
    } else return error(409, 'BlobAlreadyExists');
    return { status: 201 };
  });
}
