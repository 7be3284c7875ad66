/** The JSON API of Google Cloud Storage (https://cloud.google.com/storage/docs/request-preconditions). Its S3 API has no conditional writes. */
import { createHash, sign } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { OperationError, parseJson, valueAt, type Environment } from '@holdfast/base';
import { bearerTokens, formRequest, type TokenSource } from './access-token.ts';
import { md5, urlOf, type Bucket, type Write } from './bucket-store.ts';
import {
  INCOMPLETE,
  StoreClient,
  TransientFailure,
  type ClientOptions,
  type Protocol,
  type Reply,
  type StoreRequest,
} from './store-client.ts';

const SCOPE = 'https://www.googleapis.com/auth/devstorage.read_write';
const LOCKS = ['status 403 (retentionPolicyNotMet)', 'status 403 (objectUnderActiveHold)'];
const TAKEN = ['status 412', ...LOCKS];
const MISSING = ['status 404'];
/** A new VM may only read. */
const VM_SCOPES = 'storage-rw or cloud-platform';

const ADVICE: Protocol['advice'] = [
  [/NoSuchBucket/, 'create the bucket, or correct backup.to'],
  [/status 401/, 'check the credentials'],
  [/insufficientPermissions/, `the VM needs the access scope ${VM_SCOPES}, whatever roles its account has`],
  [
    /status 403/,
    `the account needs the role roles/storage.objectUser, and a VM also the access scope ${VM_SCOPES}`,
  ],
];

export class GoogleBucket implements Bucket {
  readonly client: StoreClient;
  readonly mostParts: number = Infinity;
  readonly #objects: string;
  readonly #uploads: string;

  constructor(
    {
      bucket,
      endpoint = 'https://storage.googleapis.com',
    }: { readonly bucket: string; readonly endpoint?: string | undefined },
    options: ClientOptions,
  ) {
    const token = bearerTokens(tokenSource(options.env), options);
    this.#objects = `${endpoint}/storage/v1/b/${bucket}/o`;
    this.#uploads = `${endpoint}/upload/storage/v1/b/${bucket}/o`;
    this.client = new StoreClient(options, {
      authorize: async ({ headers }) => ({ ...headers, authorization: await token.header() }),
      forget: () => token.forget(),
      locks: LOCKS,
      errorIn,
      advice: ADVICE,
    });
  }

  async put({ key, id, signal }: Write, content: Uint8Array): Promise<boolean> {
    const about = JSON.stringify({ name: key, metadata: { holdfast: id }, md5Hash: md5(content) });
    const part = (type: string): string => `--${id}-part\r\ncontent-type: ${type}\r\n\r\n`;
    const head = `${part('application/json')}${about}\r\n${part('application/octet-stream')}`;
    const reply = await this.client.call({
      method: 'POST',
      url: urlOf(this.#uploads, '', { uploadType: 'multipart', ifGenerationMatch: '0' }),
      headers: { 'content-type': `multipart/related; boundary=${id}-part` },
      body: Buffer.concat([Buffer.from(head), content, Buffer.from(`\r\n--${id}-part--`)]),
      expected: TAKEN,
      signal,
    });
    return reply !== undefined;
  }

  /** An unfinished upload costs nothing, and expires after a week. */
  async upload({ key, id, signal }: Write, parts: AsyncIterable<Buffer>): Promise<boolean> {
    const session = await this.client.call({
      method: 'POST',
      url: urlOf(this.#uploads, '', { uploadType: 'resumable', ifGenerationMatch: '0' }),
      headers: { 'content-type': 'application/json' },
      body: Buffer.from(JSON.stringify({ name: key, metadata: { holdfast: id } })),
      expected: TAKEN,
      signal,
    });
    if (session === undefined) return false;
    // A session that is gone has expired, or has stored the object and lost its response. The object's write id tells which.
    const expected = [...TAKEN, ...MISSING, 'status 410'];
    const request = { method: 'PUT', url: session.headers.location ?? '', expected, signal };
    const hash = createHash('md5');
    let offset = 0;
    let last: Buffer | undefined;
    // Only the last part may be short, and it has to give the total.
    for await (const part of parts) {
      if (last !== undefined && !(await this.#send(request, last, offset, false))) return false;
      offset += last?.length ?? 0;
      last = part;
      hash.update(part);
    }
    const headers = { 'x-goog-hash': `md5=${hash.digest('base64')}` };
    return this.#send({ ...request, headers }, last ?? Buffer.alloc(0), offset, true);
  }

  /** Google may keep only the start of a part, and ignores bytes that it has already. */
  async #send(request: StoreRequest, part: Buffer, offset: number, isLast: boolean): Promise<boolean> {
    const end = offset + part.length;
    const retry = this.client.retries(request.signal);
    for (let from = offset; ;) {
      const range = `bytes ${from < end ? `${from}-${end - 1}` : '*'}/${isLast ? end : '*'}`;
      const headers = { ...request.headers, 'content-range': range };
      const reply = await this.client.call({ ...request, headers, body: part.subarray(from - offset) });
      if (reply?.status !== INCOMPLETE) return reply !== undefined;
      const kept = Math.max(offset, keptBytes(reply));
      if (kept >= end && !isLast) return true;
      if (kept <= from)
        await retry(new TransientFailure(`${this.client.location} keeps nothing of an upload`));
      from = kept;
    }
  }

  download(key: string): StoreRequest {
    return { method: 'GET', url: `${this.#urlOf(key)}?alt=media`, expected: MISSING };
  }

  async writeOf(key: string, signal?: AbortSignal): Promise<string | undefined> {
    const reply = await this.client.call({ method: 'GET', url: this.#urlOf(key), expected: MISSING, signal });
    const id = valueAt(parseJson(reply?.text), 'metadata', 'holdfast');
    return reply && (typeof id === 'string' ? id : '');
  }

  async *list(prefix: string, startOffset = prefix): AsyncGenerator<string, void> {
    for (let from = {}; ;) {
      const url = urlOf(this.#objects, '', {
        prefix,
        startOffset,
        fields: 'items(name),nextPageToken',
        ...from,
      });
      const reply = await this.client.call({ method: 'GET', url });
      const { items = [], nextPageToken: pageToken = '' } = JSON.parse(reply?.text ?? '') as {
        readonly items?: readonly { readonly name: string }[];
        readonly nextPageToken?: string;
      };
      yield* items.map(({ name }) => name);
      if (pageToken === '') return;
      from = { pageToken };
    }
  }

  async remove(key: string): Promise<void> {
    await this.client.call({ method: 'DELETE', url: this.#urlOf(key), expected: MISSING });
  }

  #urlOf(key: string): string {
    return `${this.#objects}/${encodeURIComponent(key)}`;
  }
}

/** Only the reason tells a retention policy from a missing role or scope. */
function errorIn({ status, text }: Reply): string | undefined {
  if (status === 404 && text.includes('bucket does not exist')) return 'NoSuchBucket';
  const reason = status === 403 ? /"reason": ?"(\w+)"/.exec(text)?.[1] : undefined;
  return reason && `status 403 (${reason})`;
}

function keptBytes({ headers: { range = '' } }: Reply): number {
  return Number(/-(\d+)$/.exec(range)?.[1] ?? -1) + 1;
}

/** A service account's key comes first, and then the identity of the pod or the machine. */
function tokenSource(env: Environment): TokenSource {
  const {
    GOOGLE_CREDENTIALS: key,
    GOOGLE_APPLICATION_CREDENTIALS: file,
    GCE_METADATA_HOST: host = 'metadata.google.internal',
  } = env;
  if (key || file)
    return {
      request: async () => keyRequest(key || (await readFile(file ?? '', 'utf8'))),
      isLocal: false,
      advice: "Check the service account's key",
    };
  const url = `http://${host}/computeMetadata/v1/instance/service-accounts/default/token`;
  return {
    request: () => Promise.resolve({ method: 'GET', url, headers: { 'metadata-flavor': 'Google' } }),
    isLocal: true,
    advice: 'Set backup.secret, or give Holdfast a cloud identity',
  };
}

/** Signs an assertion (RFC 7523). The parser's message would quote the key, so it is left out. */
function keyRequest(text: string): StoreRequest {
  const fields = parseJson(text.trim());
  const [iss, key, aud] = ['client_email', 'private_key', 'token_uri'].map((name) => valueAt(fields, name));
  if (typeof key !== 'string' || typeof aud !== 'string')
    throw new OperationError('it is not the JSON key of a service account');
  const iat = Math.floor(Date.now() / 1_000);
  const signed = [
    { alg: 'RS256', typ: 'JWT' },
    { iss, scope: SCOPE, aud, iat, exp: iat + 3_600 },
  ]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const assertion = `${signed}.${sign('sha256', Buffer.from(signed), key).toString('base64url')}`;
  return formRequest(aud, { grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', assertion });
}
