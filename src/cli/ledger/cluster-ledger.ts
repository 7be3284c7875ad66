/** The ledger of an application on a cluster, asked through the API server, which not everybody may do. */
import { UserError } from '../../base/errors.ts';
import type { CheckpointStore } from '../../ledger/checkpoint-store.ts';
import { Ledger } from '../../ledger/client/ledger.ts';
import { TOKEN_HEADER } from '../../ledger/service/forward.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { parseObject } from '../../kube/kube-error.ts';
import { objectPath, RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { clusterCheckpoints } from '../../platform/kubernetes/ledger-checkpoints.ts';
import { namesOf } from '../../platform/kubernetes/objects/names.ts';
import type { Secret } from '../../platform/kubernetes/observe/kinds.ts';
import { readApp } from '../../client/kubernetes/app-access.ts';
import { clusterPlaceOf } from '../cluster-place.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

interface Found {
  readonly client: KubeClient;
  readonly service: { readonly namespace: string; readonly name: string };
  readonly secret: (key: string) => string;
}

/** @throws UserError when the application has none */
export async function clusterLedger(options: CommonOptions, context: VerbContext): Promise<Ledger> {
  const { client, service, secret } = await find(options, context);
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

/** What its checkpoints are signed with. @throws UserError when the application has no ledger */
export async function clusterSeed(options: CommonOptions, context: VerbContext): Promise<string> {
  return (await find(options, context)).secret('key');
}

/** @throws UserError when the application has no ledger */
export async function keptOnCluster(options: CommonOptions, context: VerbContext): Promise<CheckpointStore> {
  const { client, service } = await find(options, context);
  return clusterCheckpoints(client, service);
}

async function find(options: CommonOptions, context: VerbContext): Promise<Found> {
  const { client, ref } = await clusterPlaceOf(options, context);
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
