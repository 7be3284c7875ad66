/**
 * An image registry with authentication, on this machine, for the test cluster's nodes. It implements the pull part of
 * the distribution specification (github.com/opencontainers/distribution-spec), and need not have layers that the nodes
 * already have.
 */
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { mkdtemp, readFile, rm, stat } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runScript } from '../../../test/cluster/run-script.ts';
import type { Holdfast } from './holdfast.ts';

/** The nodes speak HTTP with this one port of the machine; see test/cluster/lib/node.sh. */
const PORT = 5000;
const USER = 'puller';
const PASSWORD = 'pull-5eCret';
const LOGIN = Buffer.from(`${USER}:${PASSWORD}`).toString('base64');
const MANIFEST = 'application/vnd.oci.image.manifest.v1+json';
const TAR_TIMEOUT_MS = 30_000;

export interface Registry extends AsyncDisposable {
  /** As the first part of an image's name. */
  readonly host: string;
  /** What a Secret of type `kubernetes.io/dockerconfigjson` has to hold. */
  readonly login: string;
}

/** @param images OCI archives by the names that their images have there, without a tag: any tag is this one */
export async function startRegistry(
  { host: hostname }: Holdfast,
  images: Readonly<Record<string, string>>,
): Promise<Registry> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-registry-'));
  const manifests = new Map<string, string>();
  for (const [name, archive] of Object.entries(images)) manifests.set(name, await unpacked(archive, folder));
  const http = createServer((request, response) => {
    if (request.headers.authorization === `Basic ${LOGIN}`) {
      void answer(request, response, { folder, manifests });
      return;
    }
    response.writeHead(401, { 'www-authenticate': 'Basic realm="holdfast-test"' }).end();
  }).listen(PORT, hostname);
  await once(http, 'listening');
  const host = `${hostname}:${PORT}`;
  return {
    host,
    login: JSON.stringify({ auths: { [host]: { username: USER, password: PASSWORD, auth: LOGIN } } }),
    [Symbol.asyncDispose]: async () => {
      http.close();
      http.closeAllConnections();
      await rm(folder, { recursive: true });
    },
  };
}

/** Adds the blobs of an archive to a folder. @returns the digest of its manifest */
async function unpacked(archive: string, folder: string): Promise<string> {
  const options = { env: process.env, timeoutMs: TAR_TIMEOUT_MS };
  await runScript('tar', ['-xf', archive, '-C', folder], options);
  const index = JSON.parse(await readFile(join(folder, 'index.json'), 'utf8')) as {
    readonly manifests: readonly { readonly digest: string }[];
  };
  return index.manifests[0]?.digest ?? '';
}

interface Content {
  readonly folder: string;
  readonly manifests: ReadonlyMap<string, string>;
}

async function answer(
  { url = '', method }: IncomingMessage,
  response: ServerResponse,
  content: Content,
): Promise<void> {
  const digest = digestOf(url, content.manifests);
  const file = join(content.folder, 'blobs', (digest ?? 'none').replace(':', '/'));
  const size = (await stat(file).catch(() => undefined))?.size;
  if (size === undefined) {
    response.writeHead(url === '/v2/' ? 200 : 404).end();
    return;
  }
  const type = url.includes('/manifests/') ? MANIFEST : 'application/octet-stream';
  response.writeHead(200, { 'content-type': type, 'content-length': size, 'docker-content-digest': digest });
  if (method === 'HEAD') response.end();
  else createReadStream(file).pipe(response);
}

/** Of a manifest or a blob; undefined for what is not there. */
function digestOf(url: string, manifests: Content['manifests']): string | undefined {
  const [, name = '', reference = ''] = /^\/v2\/(.+)\/(?:manifests|blobs)\/([^/?]+)/.exec(url) ?? [];
  return reference.startsWith('sha256:') ? reference : manifests.get(name);
}
