/** What an App's notifications need from the cluster: a ConfigMap for their state, and the Secrets with their URLs. */
import { UserError } from '@holdfast/base';
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import type { SecretSource } from '@holdfast/spec';
import { manifest, ownerOf } from '../objects/manifest.ts';
import type { AppObject, ConfigMap, Secret } from '../observe/kinds.ts';

const KEY = 'state';

/**
 * The ConfigMap has none of the App's labels, so that it is neither pruned nor watched. Each write has the version that was read as its
 * precondition, which stops a former leader.
 */
export function notificationStore(
  client: KubeClient,
  app: AppObject,
): { load(): Promise<string | undefined>; save(text: string): Promise<void> } {
  const { namespace = '' } = app.metadata;
  // No other object's name has a dot, so no App or service can collide with this one.
  const name = `${app.metadata.name}.notifications`;
  const about = { namespace, owner: ownerOf(app), labels: {} };
  let resourceVersion: string | undefined;
  return {
    async load() {
      // The controller's RBAC role allows `list` on ConfigMaps, but not `get`.
      const { items } = await client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, {
        namespace,
        fieldSelector: `metadata.name=${name}`,
      });
      resourceVersion = items[0]?.metadata.resourceVersion;
      return items[0]?.data?.[KEY];
    },
    async save(text) {
      const next = manifest('v1 ConfigMap', name, about, { data: { [KEY]: text } });
      const written = await (resourceVersion === undefined
        ? client.create(next)
        : client.replace({ ...next, metadata: { ...next.metadata, resourceVersion } }));
      ({ resourceVersion } = written.metadata);
    },
  };
}

/** @throws UserError for a value that is not available */
export async function secretValue(
  client: KubeClient,
  namespace: string,
  source: SecretSource,
): Promise<string> {
  if (source.kind !== 'secret')
    throw new UserError(`\`${source.kind}\` is for a machine; on a cluster write { secret: NAME, key: KEY }`);
  const { secret: name, key } = source;
  const value = (await client.get<Secret>(RESOURCE_TYPES.Secret, { namespace, name }))?.data?.[key];
  if (value === undefined) throw new UserError(`there is no Secret "${name}" with the key ${key}`);
  return Buffer.from(value, 'base64').toString('utf8');
}
