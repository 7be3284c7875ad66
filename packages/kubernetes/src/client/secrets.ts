/** The Secrets in an application's namespace. */
import { UserError } from '@holdfast/base';
import type { SecretStore } from '@holdfast/client/operations';
import { isNotFound, KubeApiError, RESOURCE_TYPES, versionOf } from '@holdfast/kube';
import { manifest } from '../platform/objects/manifest.ts';
import { APP_LABEL, SECRET_LABEL } from '../platform/objects/names.ts';
import type { Secret } from '../platform/observe/kinds.ts';
import type { Cluster } from './connection.ts';
import { createNamespace } from './deploy/create-namespace.ts';

export function clusterSecrets(cluster: Cluster): SecretStore {
  const { client, namespace } = cluster;
  const type = RESOURCE_TYPES.Secret;
  const find = (name: string): Promise<Secret | undefined> => client.get<Secret>(type, { namespace, name });
  const findOwn = async (name: string): Promise<Secret | undefined> => {
    const found = await find(name);
    if (found?.metadata.labels?.[APP_LABEL] === undefined) return found;
    throw new UserError(
      `Holdfast manages the Secret "${name}"; choose another name. For database passwords, see: holdfast database --help`,
    );
  };
  return {
    whenApplied: async () => {
      // Without the CRD there is no App, whereas a user who may not list Apps may well have one.
      const mayRun = await client.list(RESOURCE_TYPES.App, { namespace }).then(
        ({ items }) => items.length > 0,
        (error: unknown) => !isNotFound(error),
      );
      return mayRun
        ? 'Any running instances that use it are replaced within five minutes, or at once by `holdfast restart SERVICE`.'
        : 'The application gets it when it is deployed.';
    },
    names: async () =>
      (await client.list(type, { namespace, labelSelector: SECRET_LABEL })).items.map(
        ({ metadata }) => metadata.name,
      ),
    keys: async (name) => {
      const found = await find(name);
      return found && Object.keys(found.data ?? {});
    },
    set: async (name, key, value) => {
      const data = { [key]: value.toString('base64') };
      const labels = { [SECRET_LABEL]: 'true' };
      if ((await findOwn(name)) !== undefined) {
        await client.mergePatch(type, { namespace, name }, { metadata: { labels }, data });
        return;
      }
      const create = (): Promise<unknown> =>
        client.create(manifest('v1 Secret', name, { namespace, labels }, { type: 'Opaque', data }));
      // Secrets are set before the first deployment. A user who has the namespace may not be allowed to create one.
      await create().catch(async (error: unknown) => {
        if (!(error instanceof KubeApiError) || error.details?.kind !== 'namespaces') throw error;
        await createNamespace(cluster);
        await create();
      });
    },
    remove: async (name, key) => {
      const found = await findOwn(name);
      if (found === undefined) return;
      if (key === undefined) await client.remove(type, { namespace, name }, versionOf(found));
      else await client.mergePatch(type, { namespace, name }, { data: { [key]: null } });
    },
  };
}
