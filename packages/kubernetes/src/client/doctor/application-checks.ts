/** The `doctor` checks of what one application needs from its cluster, and of the user's permissions. */
import { defined, valueAt } from '@holdfast/base';
import type { Finding } from '@holdfast/client';
import { RESOURCE_TYPES, type KubeClient, type KubeObject } from '@holdfast/kube';
import { isScaledByLoad } from '../../platform/objects/service-objects.ts';
import { INSTALL_METRICS_SERVER } from '../../platform/observe/observe-scaling.ts';
import { podProblem } from '../../platform/observe/pod-problem.ts';
import { findApp } from '../app-access.ts';
import { listPods } from '../app-pods.ts';
import { statusOfApp } from '../app-status.ts';
import type { CheckInput } from './check.ts';

const DEFAULT_CLASS = 'storageclass.kubernetes.io/is-default-class';

export async function checkMetrics({ client, app }: CheckInput): Promise<Finding | undefined> {
  const names = app?.services.filter(isScaledByLoad).map(({ name }) => name) ?? [];
  if (names.length === 0) return undefined;
  const { status } = await client.raw('GET', '/apis/metrics.k8s.io/v1beta1');
  const found = `${status === 200 ? 'there' : 'missing'}, and needed to scale ${names.join(', ')} by load`;
  const ok = status === 200 || status === 403;
  return { check: 'metrics', ok, found, ...defined({ remedy: ok ? undefined : INSTALL_METRICS_SERVER }) };
}

export async function checkStorage({ client, app }: CheckInput): Promise<Finding | undefined> {
  if (app?.database === undefined || app.database.topology === 'external') return undefined;
  const { storageClass } = app.database;
  const { items } = await client.list(RESOURCE_TYPES.StorageClass);
  const names = items.map(({ metadata }) => metadata.name);
  const standard = items.find(({ metadata }) => metadata.annotations?.[DEFAULT_CLASS] === 'true');
  const found = storageClass === undefined ? standard?.metadata.name : names.find((n) => n === storageClass);
  const check = 'storage class';
  if (found !== undefined) return { check, ok: true, found };
  const there = names.length === 0 ? 'there is none' : `there is ${names.join(', ')}`;
  if (storageClass !== undefined)
    return {
      check,
      ok: false,
      found: `no "${storageClass}"; ${there}`,
      remedy: 'change database.storageClass',
    };
  const patch = JSON.stringify({ metadata: { annotations: { [DEFAULT_CLASS]: 'true' } } });
  const remedy = `set database.storageClass, or: kubectl patch storageclass ${names[0] ?? 'NAME'} --patch '${patch}'`;
  return { check, ok: false, found: `none is the default; ${there}`, remedy };
}

export async function checkPermissions({ client, namespace }: CheckInput): Promise<Finding> {
  const missing = await missingPermissions(client, namespace);
  const check = 'rights';
  if (missing.length === 0) return { check, ok: true, found: `all that is needed in ${namespace}` };
  const remedy = `kubectl create rolebinding holdfast-users --clusterrole=edit --user=YOU --namespace=${namespace}`;
  return { check, ok: false, found: `you may not ${missing.join(', ')} in ${namespace}`, remedy };
}

/** Reports failing pods. The usual cause is an image that cannot be pulled. */
export async function checkPods({ client, namespace, app }: CheckInput): Promise<Finding | undefined> {
  if (app === undefined) return undefined;
  const items = await listPods(client, { namespace, name: app.name });
  const live = await findApp(client, { namespace, name: app.name }).catch(() => undefined);
  const refused = (live && statusOfApp(live).refusedPods)?.map(({ part, reason }) => `${part}: ${reason}`);
  if (refused !== undefined)
    return {
      check: 'pods',
      ok: false,
      found: refused.join('\n'),
      remedy: 'deploy a corrected file, or change the policy',
    };
  if (items.length === 0) return undefined;
  const problems = items.flatMap((pod) => {
    const problem = podProblem(pod, new Set());
    return problem?.failed === true ? [`${pod.metadata.name}: ${problem.text}`] : [];
  });
  const [first] = problems;
  if (first === undefined) return { check: 'pods', ok: true, found: `${items.length}, none has failed` };
  const remedy = `kubectl describe pod ${first.split(':')[0] ?? ''} --namespace ${namespace}`;
  return { check: 'pods', ok: false, found: problems.join('\n'), remedy };
}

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
async function missingPermissions(client: KubeClient, namespace: string): Promise<string[]> {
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
