/** Checks the user's RBAC permissions with SelfSubjectAccessReviews. */
import { valueAt } from '../../../base/raw-value.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import { RESOURCE_TYPES, type KubeObject } from '../../../kube/kube-object.ts';

/** The permissions that `deploy` and the other commands need in the application's namespace. */
const PERMISSIONS: readonly (readonly [group: string, resource: string, verbs: readonly string[]])[] = [
  ['holdfast.dev', 'apps', ['get', 'list', 'create', 'patch']],
  ['', 'configmaps', ['get', 'list', 'create', 'patch', 'delete']],
  ['apps', 'deployments', ['list']],
  ['batch', 'jobs', ['list', 'delete']],
  ['', 'pods', ['list', 'watch']],
  ['', 'pods/log', ['get']],
];

/** Returns the missing permissions, such as `create apps`. */
export async function missingPermissions(client: KubeClient, namespace: string): Promise<string[]> {
  const questions = PERMISSIONS.flatMap(([group, resource, verbs]) =>
    verbs.map(async (verb) => {
      const [name = '', subresource] = resource.split('/');
      const resourceAttributes = { namespace, group, verb, resource: name, subresource };
      return (await isAllowed(client, resourceAttributes)) ? [] : [`${verb} ${resource}`];
    }),
  );
  return (await Promise.all(questions)).flat();
}

async function isAllowed(client: KubeClient, resourceAttributes: object): Promise<boolean> {
  const { apiVersion, kind } = RESOURCE_TYPES.SelfSubjectAccessReview;
  const review = { apiVersion, kind, metadata: { name: '' }, spec: { resourceAttributes } };
  return valueAt(await client.create<KubeObject>(review), 'status', 'allowed') === true;
}
