/** The API of S3 (https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-writes.html), which R2 and Backblaze B2 have too. */
import { AwsV4Signer } from 'aws4fetch';
import { OperationError, type Environment } from '@holdfast/base';
import { md5, urlOf, type Bucket, type Write } from './bucket-store.ts';
import {
  Refusal,
  StoreClient,
  TransientFailure,
  type ClientOptions,
  type Protocol,
  type Reply,
  type StoreRequest,
} from './store-client.ts';
import { element, textsOf } from './xml.ts';

export interface S3Settings {
  readonly bucket: string;
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
}

interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

const WRITE_HEADER = 'x-amz-meta-holdfast';
const VERSION_HEADER = 'x-amz-version-id';
const ONLY_NEW = { 'if-none-match': '*' };
/** R2 checks its bucket lock before the condition of a write, and responds with 403 or 409. */
const LOCKS = ['ObjectLockedByBucketPolicy'];
/** An upload is gone once it is complete, so that is what a repeated request finds. */
const TAKEN = ['PreconditionFailed', 'NoSuchUpload', ...LOCKS];

const ADVICE: Protocol['advice'] = [
  [/NoSuchBucket/, 'create the bucket, or correct backup.to'],
  [/InvalidAccessKeyId|SignatureDoesNotMatch|Token/, 'check the credentials'],
  [/AccessDenied/, 'the credentials must allow listing, reading, writing and deleting objects'],
  [/Redirect|AuthorizationHeaderMalformed/, 'check backup.region'],
  [/RequestTimeTooSkewed/, "correct this host's clock"],
];

export class S3Bucket implements Bucket {
  readonly client: StoreClient;
  readonly mostParts: number = 10_000;
  readonly #url: string;
  #hasConditions = true;

  constructor({ bucket, endpoint, region: given }: S3Settings, options: ClientOptions) {
    const region = given ?? options.env['AWS_REGION'] ?? 'us-east-1';
    const credentials = credentialsIn(options.env);
    // Amazon's wildcard certificate does not cover a bucket name with a dot.
    this.#url =
      endpoint === undefined && !bucket.includes('.')
        ? `https://${bucket}.s3.${region}.amazonaws.com`
        : `${endpoint ?? `https://s3.${region}.amazonaws.com`}/${bucket}`;
    this.client = new StoreClient(options, {
      async authorize({ method, url, headers, body }) {
        const request = { method, url, headers: { ...headers, ...(body && { 'content-md5': md5(body) }) } };
        const signer = new AwsV4Signer({
          ...request,
          ...(await (
            await credentials
          )()),
          service: 's3',
          region,
        });
        return Object.fromEntries((await signer.sign()).headers);
      },
      // The result of DeleteObjects has an Error for each key that was not deleted.
      errorIn: ({ text }) => (text.includes('<Error') ? textsOf('Code', text)[0] : undefined),
      locks: LOCKS,
      advice: ADVICE,
    });
  }

  put(write: Write, body: Uint8Array): Promise<boolean> {
    const headers = { [WRITE_HEADER]: write.id };
    return this.#commit(write, { method: 'PUT', url: urlOf(this.#url, write.key), headers, body });
  }

  async upload(write: Write, parts: AsyncIterable<Buffer>): Promise<boolean> {
    const { key, id, signal } = write;
    const begin = {
      method: 'POST',
      url: urlOf(this.#url, key, { uploads: '' }),
      headers: { [WRITE_HEADER]: id },
    };
    const begun = await this.client.call({ ...begin, expected: LOCKS, signal });
    if (begun === undefined) return false;
    const [uploadId = ''] = textsOf('UploadId', begun.text);
    const url = urlOf(this.#url, key, { uploadId });
    let isComplete = false;
    try {
      const listed: string[] = [];
      for await (const body of parts) {
        const partNumber = String(listed.length + 1);
        const sent = await this.client.call({
          method: 'PUT',
          url: urlOf(this.#url, key, { partNumber, uploadId }),
          body,
          signal,
        });
        listed.push(
          `<Part>${element('PartNumber', partNumber)}${element('ETag', sent?.headers.etag ?? '')}</Part>`,
        );
      }
      const body = Buffer.from(`<CompleteMultipartUpload>${listed.join('')}</CompleteMultipartUpload>`);
      isComplete = await this.#commit(write, { method: 'POST', url, body });
      return isComplete;
    } finally {
      // The parts cost money until they are deleted. A lifecycle rule of the bucket covers what this misses.
      if (!isComplete) await this.client.call({ method: 'DELETE', url }).catch(() => undefined);
    }
  }

  /** Sends the request that makes an object appear, unless its key is taken. */
  async #commit(write: Write, request: StoreRequest): Promise<boolean> {
    const plain = { ...request, expected: TAKEN, signal: write.signal };
    try {
      if (this.#hasConditions)
        return (
          (await this.client.call({ ...plain, headers: { ...request.headers, ...ONLY_NEW } })) !== undefined
        );
    } catch (error) {
      if (!(error instanceof Refusal && error.code === 'NotImplemented')) throw error;
      this.#hasConditions = false;
    }
    for (const retry = this.client.retries(write.signal); ;) {
      if ((await this.writeOf(write.key, write.signal)) === undefined) {
        const stored = await this.client.call(plain);
        if (stored === undefined) return false;
        if (await this.#staysAlone(write, stored)) return true;
      } else if (await this.#hasOneWriter(write)) return false;
      await retry(new TransientFailure(`another process writes ${write.key} in ${this.client.location}`));
    }
  }

  /**
   * B2 has no conditional writes, but keeps every version. Of two writers, at least the later one to look sees the other's, and
   * withdraws its own. A request that was repeated has left several versions of the same write.
   */
  async #staysAlone({ key, id, signal }: Write, { headers }: Reply): Promise<boolean> {
    const own = headers[VERSION_HEADER];
    if (own === undefined)
      throw new OperationError(
        `${this.client.location} has neither conditional writes (If-None-Match) nor versions, so two installations could overwrite each other's backups. Turn on versioning, or use another store`,
      );
    const versions = await this.#versionsOf(key, signal);
    const ids = await Promise.all(
      versions.map(async (one) => (one === own ? id : this.writeOf(key, signal, one))),
    );
    if (ids.every((one) => one === id || one === undefined)) return true;
    for (const versionId of versions.filter((_, index) => ids[index] === id))
      await this.client.call({ method: 'DELETE', url: urlOf(this.#url, key, { versionId }), signal });
    return false;
  }

  /** A loser that could not withdraw its version must not find it later, and take it for the only one. */
  async #hasOneWriter({ key, signal }: Write): Promise<boolean> {
    const versions = await this.#versionsOf(key, signal);
    const ids = await Promise.all(versions.map((one) => this.writeOf(key, signal, one)));
    return new Set(ids.filter((id) => id !== undefined)).size <= 1;
  }

  /** Returns the versions since the object was last deleted. They are listed newest first. */
  async #versionsOf(key: string, signal: AbortSignal | undefined): Promise<string[]> {
    const reply = await this.client.call({
      method: 'GET',
      url: urlOf(this.#url, '', { versions: '', prefix: key }),
      signal,
    });
    const entries = [...(reply?.text ?? '').matchAll(/<(Version|DeleteMarker)>.*?<\/\1>/gs)].filter(
      ([xml]) => textsOf('Key', xml)[0] === key,
    );
    const deletion = entries.findIndex(([, tag]) => tag === 'DeleteMarker');
    return entries
      .slice(0, deletion === -1 ? undefined : deletion)
      .flatMap(([xml]) => textsOf('VersionId', xml));
  }

  download(key: string): StoreRequest {
    return { method: 'GET', url: urlOf(this.#url, key), expected: ['NoSuchKey'] };
  }

  /** The response to HEAD has no body, and so no error code. */
  async writeOf(key: string, signal?: AbortSignal, versionId?: string): Promise<string | undefined> {
    const url = urlOf(this.#url, key, versionId === undefined ? {} : { versionId });
    const reply = await this.client.call({ method: 'HEAD', url, expected: ['status 404'], signal });
    return reply && String(reply.headers[WRITE_HEADER] ?? '');
  }

  async *list(prefix: string, after: string | undefined): AsyncGenerator<string, void> {
    let from: Record<string, string> = after === undefined ? {} : { 'start-after': after };
    for (;;) {
      const url = urlOf(this.#url, '', { 'list-type': '2', prefix, ...from });
      const page = (await this.client.call({ method: 'GET', url }))?.text;
      yield* textsOf('Key', page);
      const [token = ''] = textsOf('NextContinuationToken', page);
      if (token === '') return;
      from = { 'continuation-token': token };
    }
  }

  async remove(key: string): Promise<void> {
    await this.client.call({ method: 'DELETE', url: urlOf(this.#url, key), expected: ['NoSuchKey'] });
  }

  async removeAll(keys: readonly string[]): Promise<boolean> {
    const objects = keys.map((key) => `<Object>${element('Key', key)}</Object>`).join('');
    const body = Buffer.from(`<Delete><Quiet>true</Quiet>${objects}</Delete>`);
    // Single requests then delete what is left, or tell why they cannot.
    const expected = ['NotImplemented', 'NoSuchKey', 'AccessDenied', ...LOCKS];
    return (
      (await this.client.call({
        method: 'POST',
        url: urlOf(this.#url, '', { delete: '' }),
        body,
        expected,
      })) !== undefined
    );
  }
}

async function credentialsIn(env: Environment): Promise<() => Promise<Credentials>> {
  const {
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_SESSION_TOKEN: sessionToken,
  } = env;
  if (accessKeyId && secretAccessKey)
    return () => Promise.resolve({ accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) });
  // It finds profiles, web identities and the roles of containers and instances, and renews their credentials.
  const provider = (await import('@aws-sdk/credential-provider-node')).defaultProvider();
  return () =>
    provider().catch((cause: unknown) => {
      throw new OperationError(
        'there are no credentials for S3. Set backup.secret, or give Holdfast a cloud identity',
        { cause },
      );
    });
}
