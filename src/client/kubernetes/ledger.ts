/** Reaches the ledger of an application on a cluster, through the API server's service proxy, which not every user may use. */
import { UserError } from '../../base/errors.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { parseObject } from '../../kube/kube-error.ts';
import { objectPath, RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { Ledger } from '../../ledger/client/ledger.ts';
import { TOKEN_HEADER } from '../../ledger/service/forward.ts';
import { clusterCheckpoints } from '../../platform/kubernetes/ledger-checkpoints.ts';
import { namesOf } from '../../platform/kubernetes/objects/names.ts';
import type { Secret } from '../../platform/kubernetes/observe/kinds.ts';
import type { LedgerAccess } from '../app-client.ts';
import { readApp } from './app-access.ts';
import type { ClusterApp } from './connection.ts';

interface LedgerService {
  readonly client: KubeClient;
  readonly service: { readonly namespace: string; readonly name: string };
  readonly secret: (key: string) => string;
}

/** @throws UserError when the application has no ledger */
export async function clusterLedger(app: ClusterApp): Promise<LedgerAccess> {
  const found = await find(app);
  return {
    connect: () => Promise.resolve(proxiedLedger(found)),
    checkpoints: () => Promise.resolve(clusterCheckpoints(found.client, found.service)),
    seed: () => Promise.resolve(found.secret('key')),
  };
}

function proxiedLedger({ client, service, secret }: LedgerService): Ledger {
  const token = secret('token');
  return new Ledger({
    url: objectPath(RESOURCE_TYPES.Service, { ...service, name: `${service.name}:http` }, 'proxy'),
    // The token goes in a header, because API servers write paths to their audit log.
    fetch: async (path, { method, headers, ...request }) =>
      withReason(
        await client.open(method, path, { ...request, headers: { ...headers, [TOKEN_HEADER]: token } }),
      ),
  });
}

async function find({ client, ref }: ClusterApp): Promise<LedgerService> {
  await readApp(client, ref);
  const service = { namespace: ref.namespace, name: namesOf(ref.name).ledger };
  const found = await client.get<Secret>(RESOURCE_TYPES.Secret, service);
  if (found === undefined)
    throw new UserError(
      `${ref.name} has no ledger: holdfast.yaml needs \`ledger: { store: database }\`; then: holdfast deploy`,
    );
  return { client, service, secret: (key) => Buffer.from(found.data?.[key] ?? '', 'base64').toString() };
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
