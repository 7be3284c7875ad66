/** The steps that come before the phases of a plan, and the writes that carry them out. */
import type { UpkeepStep } from '@holdfast/engine/platform';
import {
  KubeApiError,
  RESOURCE_TYPES,
  type KubeClient,
  type ObjectRef,
  type RemoveOptions,
} from '@holdfast/kube';
import type { Manifest } from './objects/manifest.ts';
import { RESPONSES_KEY, type VolumeResponses } from './volumes/agent-protocol.ts';

interface Target {
  readonly object: keyof typeof RESOURCE_TYPES;
  readonly ref: ObjectRef;
}

/** Creates the agents that the backup pod has requested, and then responds to it in its ConfigMap. */
interface ServeVolumes {
  readonly kind: 'serve-volumes';
  readonly ref: ObjectRef;
  /** The objects to create, by the key of the request that needs them. */
  readonly create: readonly (readonly [string, readonly Manifest[]])[];
  readonly expired: readonly string[];
  readonly responses: VolumeResponses;
  /** The text of the responses that the ConfigMap has. */
  readonly published: string | undefined;
}

export type ClusterUpkeepStep = UpkeepStep &
  (
    | { readonly kind: 'create' | 'replace'; readonly manifest: Manifest }
    | ({ readonly kind: 'patch'; readonly patch: object } & Target)
    | ({
        readonly kind: 'delete';
        readonly precondition?: Pick<RemoveOptions, 'uid' | 'resourceVersion'>;
      } & Target)
    | ServeVolumes
  );

/** @throws KubeApiError */
export async function applyUpkeep(client: KubeClient, step: ClusterUpkeepStep): Promise<unknown> {
  switch (step.kind) {
    case 'create':
      return client.create(step.manifest);
    case 'replace':
      return client.replace(step.manifest);
    case 'patch':
      return client.mergePatch(RESOURCE_TYPES[step.object], step.ref, step.patch);
    case 'delete':
      return client.remove(RESOURCE_TYPES[step.object], step.ref, step.precondition);
    case 'serve-volumes':
      return serveVolumes(client, step);
  }
}

async function serveVolumes(
  client: KubeClient,
  { ref, create, expired, responses, published }: ServeVolumes,
): Promise<void> {
  const requests = { ...responses.requests };
  for (const [key, objects] of create) {
    const problem = await createAll(client, objects);
    if (problem !== undefined) requests[key] = { isReady: false, problem };
  }
  const text = JSON.stringify({ ...responses, requests });
  if (published === text && expired.length === 0) return;
  const data = { ...Object.fromEntries(expired.map((key) => [key, null])), [RESPONSES_KEY]: text };
  await client.mergePatch(RESOURCE_TYPES.ConfigMap, ref, { data });
}

/** @returns why the API server refused. An object that the cache does not show yet may exist already. */
async function createAll(client: KubeClient, objects: readonly Manifest[]): Promise<string | undefined> {
  for (const object of objects)
    try {
      await client.create(object);
    } catch (error) {
      if (!(error instanceof KubeApiError)) throw error;
      if (error.code !== 409) return error.message;
    }
  return undefined;
}
