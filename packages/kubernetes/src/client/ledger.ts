/** Reaches the ledger of an application on a cluster, through a forwarded port or else the API server's service proxy. */
import { UserError } from '@holdfast/base';
import type { LedgerAccess } from '@holdfast/client';
import {
  forwardedFetch,
  objectPath,
  parseObject,
  RESOURCE_TYPES,
  type KubeClient,
  type ObjectRef,
} from '@holdfast/kube';
import { Ledger } from '@holdfast/ledger/client';
import { eraseToken, TOKEN_HEADER } from '@holdfast/ledger/service';
import { clusterCheckpoints } from '../platform/ledger-checkpoints.ts';
import { namesOf, PORTS } from '../platform/objects/names.ts';
import type { Secret } from '../platform/observe/kinds.ts';
import { readApp } from './app-access.ts';
import { readyPods } from './app-pods.ts';
import type { ClusterApp } from './connection.ts';

interface LedgerService {
  readonly client: KubeClient;
  readonly app: string;
  readonly service: { readonly namespace: string; readonly name: string };
  readonly secret: (key: string) => string;
}

/** @throws UserError when the application has no ledger */
export async function clusterLedger(app: ClusterApp): Promise<LedgerAccess> {
  const found = await find(app);
  return {
    connect: () => Promise.resolve(remoteLedger(found)),
    checkpoints: () => Promise.resolve(clusterCheckpoints(found.client, found.service)),
    seed: () => Promise.resolve(found.secret('key')),
  };
}

function remoteLedger(found: LedgerService): Ledger {
  const { client, service, secret } = found;
  const proxy = objectPath(RESOURCE_TYPES.Service, { ...service, name: `${service.name}:http` }, 'proxy');
  return new Ledger({
    url: proxy,
    fetch: async (path, options) => {
      const token = secret('token');
      const given = options.method === 'DELETE' ? eraseToken({ token, seed: secret('key') }) : token;
      // The token goes in a header, because API servers write paths to their audit log.
      const request = { ...options, headers: { ...options.headers, [TOKEN_HEADER]: given } };
      const pod = await readyPod(found);
      const direct = { ...request, path: path.slice(proxy.length) };
      const response = pod && (await forwardedFetch(client, { pod, port: PORTS.ledger }, direct));
      return withReason(response ?? (await client.open(request.method, path, request)));
    },
  });
}

/** Returns undefined if there is none, or if the user may not list pods. */
async function readyPod({ client, service, app }: LedgerService): Promise<ObjectRef | undefined> {
  const ref = { namespace: service.namespace, name: app };
  return (await readyPods(client, ref, 'ledger').catch(() => []))[0]?.metadata;
}

async function find({ client, ref }: ClusterApp): Promise<LedgerService> {
  await readApp(client, ref);
  const service = { namespace: ref.namespace, name: namesOf(ref.name).ledger };
  const found = await client.get<Secret>(RESOURCE_TYPES.Secret, service);
  if (found === undefined)
    throw new UserError(
      `${ref.name} has no ledger: holdfast.yaml needs \`ledger: { store: database }\`; then: holdfast deploy`,
    );
  return {
    client,
    app: ref.name,
    service,
    secret: (key) => Buffer.from(found.data?.[key] ?? '', 'base64').toString(),
  };
}

/** Converts an error of the API server to the form of the ledger's own errors. */
async function withReason(response: Response): Promise<Response> {
  if (response.ok) return response;
  const { status } = response;
  const text = await response.text();
  const { kind, message } = parseObject(text) ?? {};
  const body = kind === 'Status' ? JSON.stringify({ error: message }) : text;
  return new Response(body, { status, headers: { 'content-type': 'application/json' } });
}
