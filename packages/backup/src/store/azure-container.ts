/** The API of Azure Blob Storage (https://learn.microsoft.com/rest/api/storageservices/blob-service-rest-api). */
import { createHmac } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Environment } from '@holdfast/base';
import { bearerTokens, formRequest, type TokenSource } from './access-token.ts';
import { md5, urlOf, type Bucket, type Write } from './bucket-store.ts';
import { StoreClient, type ClientOptions, type Protocol, type StoreRequest } from './store-client.ts';
import { element, textsOf } from './xml.ts';

export interface AzureSettings {
  readonly account: string;
  readonly container: string;
  readonly endpoint?: string | undefined;
}

const API_VERSION = '2023-11-03';
const RESOURCE = 'https://storage.azure.com/';
const WRITE_HEADER = 'x-ms-meta-holdfast';
const LOCKS = ['BlobImmutableDueToPolicy', 'BlobImmutableDueToLegalHold'];
/** Another writer's commit discards the blocks of this one, and an immutable blob is refused before the condition is looked at. */
const TAKEN = ['BlobAlreadyExists', 'ConditionNotMet', 'InvalidBlockList', ...LOCKS];
const MISSING = ['BlobNotFound'];

const ADVICE: Protocol['advice'] = [
  [/ContainerNotFound/, 'create the container, or correct backup.to'],
  [/Authentication|AuthorizationFailure/, "check the credentials, and the account's firewall"],
  [/AuthorizationPermission/, 'the identity needs the role Storage Blob Data Contributor'],
];

export class AzureContainer implements Bucket {
  readonly client: StoreClient;
  readonly mostParts: number = 50_000;
  readonly #url: string;

  constructor({ account, container, endpoint }: AzureSettings, options: ClientOptions) {
    const { AZURE_STORAGE_KEY: key } = options.env;
    const token = bearerTokens(tokenSource(options.env), options);
    this.#url = `${endpoint ?? `https://${account}.blob.core.windows.net`}/${container}`;
    this.client = new StoreClient(options, {
      async authorize(request) {
        const headers = {
          ...request.headers,
          ...(request.body && { 'content-md5': md5(request.body) }),
          'x-ms-date': new Date().toUTCString(),
          'x-ms-version': API_VERSION,
        };
        return {
          ...headers,
          authorization: key ? sharedKey({ ...request, headers }, account, key) : await token.header(),
        };
      },
      errorIn: ({ status, headers, text }) =>
        status < 300 ? undefined : (headers['x-ms-error-code']?.toString() ?? textsOf('Code', text)[0]),
      forget: () => token.forget(),
      locks: LOCKS,
      advice: ADVICE,
    });
  }

  put(write: Write, body: Uint8Array): Promise<boolean> {
    return this.#commit(write, {
      url: urlOf(this.#url, write.key),
      headers: { 'x-ms-blob-type': 'BlockBlob' },
      body,
    });
  }

  /** Blocks that are never committed expire after a week. */
  async upload(write: Write, parts: AsyncIterable<Buffer>): Promise<boolean> {
    const { key, id, signal } = write;
    const listed: string[] = [];
    for await (const body of parts) {
      const blockid = btoa(`${id}${String(listed.length).padStart(6, '0')}`);
      const sent = await this.client.call({
        method: 'PUT',
        url: urlOf(this.#url, key, { comp: 'block', blockid }),
        body,
        expected: LOCKS,
        signal,
      });
      if (sent === undefined) return false;
      listed.push(element('Latest', blockid));
    }
    const body = Buffer.from(
      `<?xml version="1.0" encoding="utf-8"?><BlockList>${listed.join('')}</BlockList>`,
    );
    return this.#commit(write, { url: urlOf(this.#url, key, { comp: 'blocklist' }), body });
  }

  async #commit({ id, signal }: Write, request: Omit<StoreRequest, 'method'>): Promise<boolean> {
    const headers = { ...request.headers, 'if-none-match': '*', [WRITE_HEADER]: id };
    return (
      (await this.client.call({ ...request, method: 'PUT', headers, expected: TAKEN, signal })) !== undefined
    );
  }

  download(key: string): StoreRequest {
    return { method: 'GET', url: urlOf(this.#url, key), expected: MISSING };
  }

  async writeOf(key: string, signal?: AbortSignal): Promise<string | undefined> {
    const reply = await this.client.call({
      method: 'HEAD',
      url: urlOf(this.#url, key),
      expected: MISSING,
      signal,
    });
    return reply && String(reply.headers[WRITE_HEADER] ?? '');
  }

  /** A listing cannot begin after a name, so whole folders before that are skipped. */
  async *list(prefix: string, after: string | undefined): AsyncGenerator<string, void> {
    if (after === undefined || !after.startsWith(prefix)) return yield* this.#names({ prefix });
    for await (const name of this.#names({ prefix, delimiter: '/' }))
      if (!name.endsWith('/')) yield name;
      else if (name > after || after.startsWith(name)) yield* this.list(name, after);
  }

  async *#names(query: Readonly<Record<string, string>>): AsyncGenerator<string, void> {
    for (let from = {}; ;) {
      const url = urlOf(this.#url, '', { restype: 'container', comp: 'list', ...query, ...from });
      const page = (await this.client.call({ method: 'GET', url }))?.text;
      yield* textsOf('Name', page).toSorted();
      const [marker = ''] = textsOf('NextMarker', page);
      if (marker === '') return;
      from = { marker };
    }
  }

  async remove(key: string): Promise<void> {
    await this.client.call({ method: 'DELETE', url: urlOf(this.#url, key), expected: MISSING });
  }
}

/** The headers whose values are signed, in their order. */
const SIGNED =
  `content-encoding content-language content-length content-md5 content-type date if-modified-since if-match if-none-match
  if-unmodified-since range`.split(/\s+/);

/** https://learn.microsoft.com/rest/api/storageservices/authorize-with-shared-key */
function sharedKey({ method, url, headers = {}, body }: StoreRequest, account: string, key: string): string {
  const { pathname, searchParams } = new URL(url);
  const values: Record<string, string> = {
    ...headers,
    'content-length': body?.length ? String(body.length) : '',
  };
  const lines = (entries: Iterable<[string, string]>): string[] =>
    [...entries].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([name, value]) => `${name}:${value}`);
  const text = [
    method,
    ...SIGNED.map((name) => values[name] ?? ''),
    ...lines(Object.entries(headers).filter(([name]) => name.startsWith('x-ms-'))),
    `/${account}${pathname}`,
    ...lines(searchParams),
  ].join('\n');
  return `SharedKey ${account}:${createHmac('sha256', Buffer.from(key, 'base64')).update(text).digest('base64')}`;
}

/** The workload identity of a pod comes first, and then the managed identity of the machine. */
function tokenSource(env: Environment): TokenSource {
  const {
    AZURE_FEDERATED_TOKEN_FILE: file,
    AZURE_CLIENT_ID: client = '',
    AZURE_TENANT_ID: tenant = '',
  } = env;
  const {
    AZURE_AUTHORITY_HOST = 'https://login.microsoftonline.com',
    AZURE_POD_IDENTITY_AUTHORITY_HOST = 'http://169.254.169.254',
  } = env;
  const advice = 'Set backup.secret, or give Holdfast a cloud identity';
  if (file === undefined) {
    const query = { 'api-version': '2018-02-01', resource: RESOURCE, ...(client && { client_id: client }) };
    const url = urlOf(AZURE_POD_IDENTITY_AUTHORITY_HOST, 'metadata/identity/oauth2/token', query);
    return {
      request: () => Promise.resolve({ method: 'GET', url, headers: { metadata: 'true' } }),
      isLocal: true,
      advice,
    };
  }
  // The kubelet replaces the file before its token expires.
  const request = async (): Promise<StoreRequest> =>
    formRequest(`${AZURE_AUTHORITY_HOST.replace(/\/$/, '')}/${tenant}/oauth2/v2.0/token`, {
      grant_type: 'client_credentials',
      scope: `${RESOURCE}.default`,
      client_id: client,
      client_assertion_type: 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer',
      client_assertion: (await readFile(file, 'utf8')).trim(),
    });
  return { request, isLocal: false, advice };
}
