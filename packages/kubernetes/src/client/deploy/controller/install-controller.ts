/** Observes the controller, and installs it without Helm. */
import { OperationError, pollUntil, UserError } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import {
  apiError,
  isForbidden,
  objectPath,
  RESOURCE_TYPES,
  unlessForbidden,
  type KubeClient,
  type KubeObject,
} from '@holdfast/kube';
import { CONTROLLERS } from '../../../platform/objects/names.ts';
import type { Pod } from '../../../platform/observe/kinds.ts';
import { podProblem } from '../../../platform/observe/pod-problem.ts';
import { CONTROLLER, controllerObjects, type ControllerSettings } from './controller-objects.ts';
import {
  isServing,
  planController,
  type ControllerPlan,
  type InstalledController,
  type Offer,
} from './controller-plan.ts';
import { controllerLimit, noProgress } from './controller-limit.ts';
import { latestRelease } from './helm-release.ts';
import { hasHelm } from './helm-upgrade.ts';

const POLL_INTERVAL_MS = 250;

/**
 * Plans the controller, and checks that the plan can be carried out. An application can be deployed without upgrading a
 * Helm release, so whatever prevents that is only reported.
 * @throws UserError if the user may not install the controller
 */
export async function checkedControllerPlan(
  client: KubeClient,
  offer: Offer,
  target: Target,
): Promise<ControllerPlan> {
  const installed = await observeController(client);
  const plan = planController(installed, offer);
  if (plan.action === 'keep') return plan;
  const refusal = await installRefusal(client);
  if (plan.release === undefined) {
    if (refusal === undefined) return plan;
    throw new UserError(
      `${refusal}\nA cluster administrator must run this deploy once, or install the chart holdfast.`,
    );
  }
  const without = (helmBlocker: string): ControllerPlan =>
    planController(installed, { ...offer, helmBlocker });
  if (refusal !== undefined) return without('you may not upgrade it; ask a cluster administrator to deploy');
  return (await hasHelm(target))
    ? plan
    : without('Helm manages it; install Helm 3.14 or newer, and deploy again');
}

/** Returns undefined if the user may not look. */
async function observeController(client: KubeClient): Promise<InstalledController | undefined> {
  const observe = async (): Promise<InstalledController> => {
    const [{ items }, { status }] = await Promise.all([
      client.list(RESOURCE_TYPES.Deployment, CONTROLLERS),
      client.raw('GET', `/apis/${RESOURCE_TYPES.App.apiVersion}`),
    ]);
    return { deployments: items, hasDefinition: status === 200, release: await releaseOf(client, items[0]) };
  };
  return observe().catch(unlessForbidden);
}

async function releaseOf(
  client: KubeClient,
  deployment: KubeObject | undefined,
): Promise<InstalledController['release']> {
  const { 'meta.helm.sh/release-name': name, 'meta.helm.sh/release-namespace': namespace } =
    deployment?.metadata.annotations ?? {};
  if (name === undefined || namespace === undefined) return undefined;
  const current = { namespace, labelSelector: `owner=helm,name=${name},status!=superseded` };
  const secrets = await client.list(RESOURCE_TYPES.Secret, current).catch(unlessForbidden);
  return secrets === undefined ? 'forbidden' : latestRelease(secrets.items);
}

/** Tries the cluster-scoped objects as a dry run, so that nobody waits for a build that they may not install. */
async function installRefusal(client: KubeClient): Promise<string | undefined> {
  const objects = controllerObjects({ images: new Map(), pullSecret: undefined });
  try {
    for (const object of objects.filter(({ kind }) =>
      ['CustomResourceDefinition', 'ClusterRole'].includes(kind),
    ))
      await apply(client, object, '&dryRun=All');
    return undefined;
  } catch (error) {
    if (!isForbidden(error)) throw error;
    return error.message;
  }
}

/** @throws OperationError when the controller does not become ready */
export async function installController(
  client: KubeClient,
  settings: ControllerSettings,
  { interrupted, notify }: Target,
): Promise<void> {
  for (const object of controllerObjects(settings)) await apply(client, object);
  const problems = new Set<string>();
  const isReady = async (): Promise<boolean> => {
    const deployment = await client.get(RESOURCE_TYPES.Deployment, CONTROLLER);
    if (deployment !== undefined && isServing(deployment)) return true;
    const { items } = await client.list<Pod>(RESOURCE_TYPES.Pod, {
      namespace: CONTROLLER.namespace,
      ...CONTROLLERS,
    });
    for (const text of items.flatMap((pod) => podProblem(pod, new Set())?.text ?? [])) {
      if (!problems.has(text)) notify(`    ${text}`);
      problems.add(text);
    }
    return false;
  };
  using limit = controllerLimit(client, CONTROLLER.namespace);
  const signal = AbortSignal.any([interrupted, limit.signal]);
  if (await pollUntil(isReady, { interval: POLL_INTERVAL_MS, signal })) return;
  throw interrupted.aborted ? new OperationError('interrupted') : noProgress(CONTROLLER.namespace);
}

/** The field manager is Helm's, so that Helm 4 meets no conflicts when it adopts the objects with other values. */
async function apply(client: KubeClient, object: KubeObject, query = ''): Promise<void> {
  const { apiVersion, kind, metadata } = object;
  const type = {
    apiVersion,
    kind,
    plural: `${kind.toLowerCase()}s`,
    namespaced: metadata.namespace !== undefined,
  };
  const { status, body } = await client.raw(
    'PATCH',
    `${objectPath(type, metadata)}?fieldManager=helm&force=true${query}`,
    {
      headers: { 'content-type': 'application/apply-patch+yaml' },
      body: JSON.stringify(object),
    },
  );
  if (status >= 300) throw apiError(`apply ${kind} ${metadata.name}`, status, body, type);
}
