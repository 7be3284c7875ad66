/** Asks a registry for the digest of a tag, or an image's configuration (github.com/opencontainers/distribution-spec). The builder does the pushing. */
import { request as secureRequest } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { urlToHttpOptions } from 'node:url';
import { messageOf, OperationError, sha256, UserError, valueAt, type Environment } from '@holdfast/base';
import { connectionPool, proxyFor, sendRequest } from '@holdfast/base/network';
import { basicAuth, type Login } from './registry-login.ts';

export interface Registry {
  readonly host: string;
  /** The host and the path, with which the images' names start. */
  readonly prefix: string;
  readonly hasTls: boolean;
  readonly login?: Login | undefined;
  /** It may name a proxy. */
  readonly env?: Environment;
}

const ADDRESS = /^(?:(https?):\/\/)?(([A-Za-z0-9.-]+(?::\d{1,5})?)(?:\/[a-z0-9]+(?:[._-]+[a-z0-9]+)*)*)\/?$/;
const MANIFEST_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ');
const REQUEST_TIMEOUT_MS = 30_000;

/** As in Docker, a registry on this machine is assumed to have no TLS. @throws UserError */
export function parseRegistry(address: string): Registry {
  const [, scheme, prefix = '', host = ''] = ADDRESS.exec(address) ?? [];
  // The message does not repeat the address, which might have a password in it.
  if (!/[.:]|^localhost$/.test(host))
    throw new UserError(
      '--registry is a host with an optional lowercase path, such as ghcr.io/team or http://10.0.0.5:5000',
    );
  const isLocal = /^(localhost|127\.0\.0\.1)(:|$)/.test(host);
  return { host, prefix, hasTls: scheme === undefined ? !isLocal : scheme === 'https' };
}

/** Returns undefined if the registry does not have the tag. @throws UserError when it refuses the login */
export async function digestOfTag(
  registry: Registry,
  { name, tag }: { readonly name: string; readonly tag: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  const { host, prefix } = registry;
  const repository = `${prefix}/${name}`.slice(host.length + 1);
  const url = `${originOf(registry)}/v2/${repository}/manifests/${tag}`;
  let response = await get(registry, url, { accept: MANIFEST_TYPES }, signal);
  if (response.status === 401) {
    const authorization = await authorize(registry, response.challenge, repository, signal);
    response = await get(registry, url, { accept: MANIFEST_TYPES, authorization }, signal);
  }
  const { status, body } = response;
  if (status === 200) return `sha256:${sha256(body)}`;
  if (status === 404) return undefined;
  if (status !== 401 && status !== 403) throw new OperationError(`${url} responded with ${status}`);
  // Some registries issue a token for a valid login, and still hide whether a repository exists. The push will tell.
  if (registry.login !== undefined && /^bearer/i.test(response.challenge || 'bearer')) return undefined;
  throw refused(registry);
}

/**
 * Returns the configuration document of the image `registry.prefix`. Of several platforms it prefers linux/amd64.
 * @param reference a tag or a digest
 * @throws UserError when the registry refuses the login, OperationError otherwise
 */
export async function imageDocument(
  registry: Registry,
  reference: string,
  signal: AbortSignal,
): Promise<unknown> {
  const repository = registry.prefix.slice(registry.host.length + 1);
  const headers: Record<string, string> = { accept: MANIFEST_TYPES };
  const read = async (kind: string, name: unknown): Promise<unknown> => {
    const url = `${originOf(registry)}/v2/${repository}/${kind}/${String(name)}`;
    let response = await get(registry, url, headers, signal);
    if (response.status === 401) {
      headers['authorization'] = await authorize(registry, response.challenge, repository, signal);
      response = await get(registry, url, headers, signal);
    }
    if (response.status === 401 || response.status === 403) throw refused(registry);
    if (response.status !== 200) throw new OperationError(`${url} responded with ${response.status}`);
    return new Response(response.body).json().catch(() => undefined);
  };
  const first = await read('manifests', reference);
  const linux = [valueAt(first, 'manifests')]
    .flat()
    .filter((entry) => valueAt(entry, 'platform', 'os') === 'linux');
  const chosen = linux.find((entry) => valueAt(entry, 'platform', 'architecture') === 'amd64') ?? linux[0];
  const manifest = chosen === undefined ? first : await read('manifests', valueAt(chosen, 'digest'));
  const digest = valueAt(manifest, 'config', 'digest');
  return digest === undefined ? undefined : read('blobs', digest);
}

function originOf({ host, hasTls }: Registry): string {
  return `${hasTls ? 'https' : 'http'}://${host === 'docker.io' ? 'registry-1.docker.io' : host}`;
}

function refused({ host, login }: Registry): UserError {
  const what = login === undefined ? 'needs a login' : 'refuses your login';
  return new UserError(
    `the registry ${host} ${what}; run: docker login ${host} (or podman login, buildah login)`,
  );
}

/** Responds to a Basic or Bearer challenge (distribution.github.io/distribution/spec/auth/token). */
async function authorize(
  registry: Registry,
  challenge: string,
  repository: string,
  signal: AbortSignal,
): Promise<string> {
  const basic = registry.login && `Basic ${basicAuth(registry.login)}`;
  const field = (name: string): string => new RegExp(`\\b${name}="([^"]*)"`).exec(challenge)?.[1] ?? '';
  if (!/^bearer/i.test(challenge) || !URL.canParse(field('realm'))) {
    if (basic === undefined) throw refused(registry);
    return basic;
  }
  const url = new URL(field('realm'));
  if (registry.hasTls && url.protocol !== 'https:')
    throw new OperationError(
      `the registry ${registry.host} asks for your login without TLS, at ${url.origin}`,
    );
  url.searchParams.set('service', field('service'));
  url.searchParams.set('scope', `repository:${repository}:pull`);
  return `Bearer ${await tokenFrom(registry, await get(registry, url.href, basic === undefined ? {} : { authorization: basic }, signal))}`;
}

async function tokenFrom(registry: Registry, { status, body }: Reply): Promise<string> {
  if (status === 401 || status === 403) throw refused(registry);
  const fields: unknown = await new Response(body).json().catch(() => undefined);
  const token = valueAt(fields, 'token') ?? valueAt(fields, 'access_token');
  if (typeof token === 'string') return token;
  throw new OperationError(`the registry ${registry.host} issued no token (status ${status})`);
}

interface Reply {
  readonly status: number;
  readonly challenge: string;
  readonly body: Uint8Array<ArrayBuffer>;
}

/** It follows redirects. Another host gets no credentials. */
async function get(
  registry: Registry,
  url: string,
  headers: Record<string, string>,
  interrupted: AbortSignal,
): Promise<Reply> {
  const signal = AbortSignal.any([interrupted, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]);
  const { authorization: _, ...anonymous } = headers;
  try {
    for (let next = new URL(url); ;) {
      const agent = connectionPool(next.origin, proxyFor(next.origin, registry.env ?? {}), {});
      const options = {
        ...urlToHttpOptions(next),
        headers: url.startsWith(`${next.origin}/`) ? headers : anonymous,
        agent,
        signal,
      };
      const response = await sendRequest(options, next.protocol === 'https:' ? secureRequest : undefined);
      const {
        statusCode: status = 0,
        headers: { location, 'www-authenticate': challenge = '' },
      } = response;
      const body = new Uint8Array(await buffer(response));
      if (location === undefined || Math.floor(status / 100) !== 3) return { status, challenge, body };
      next = new URL(location, next);
    }
  } catch (error) {
    throw new OperationError(
      `cannot reach ${new URL(url).origin} (${messageOf(error).trim()}). Check --registry. ` +
        'One without TLS is written http://HOST, and a private CA goes into NODE_EXTRA_CA_CERTS',
      { cause: error },
    );
  }
}
