/** The `doctor` checks of a cluster. Each failed check comes with a remedy. */
import { join } from 'node:path';
import { OperationError, UserError, valueAt } from '@holdfast/base';
import { PACKAGE_FOLDER } from '@holdfast/base/processes';
import { shellWord } from '@holdfast/base/text';
import type { Finding } from '@holdfast/client';
import { upgradeFindings } from '@holdfast/client/upgrade';
import { compareVersions } from '@holdfast/engine/status';
import { clusterMismatch, describeVersions } from '../../platform/cluster-mismatch.ts';
import { isForbidden, KubeUnreachable, parseObject, RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { appCustomResourceDefinition } from '../../platform/crd/app-definition.ts';
import { ARCHITECTURE_LABEL, CONTROLLERS, APP_LABEL } from '../../platform/objects/names.ts';
import { differenceOf } from '../../platform/observe/difference.ts';
import {
  isConditionTrue,
  unreachableNodes,
  type Deployment,
  type Node,
  type Pod,
} from '../../platform/observe/kinds.ts';
import { sharedNodes } from '../../platform/observe/placement.ts';
import { readVersions, visibleUpgradeBlocker } from '../cluster-versions.ts';
import { checkMetrics, checkPermissions, checkPods, checkStorage } from './application-checks.ts';
import type { CheckInput } from './check.ts';
import { balancerFinding } from './balancer-check.ts';
import { checkPolicies } from './policy-check.ts';
import { clusterUpgradeFacts } from './upgrade-facts.ts';
import { checkVolumes } from './volume-checks.ts';

type Check<Result = Finding | Finding[] | undefined> = (input: CheckInput) => Promise<Result>;

/** The oldest Kubernetes with all features that Holdfast uses: sidecar containers and the preStop sleep action. */
const OLDEST_MINOR = 30;
const CHART = shellWord(join(PACKAGE_FOLDER, 'charts/holdfast'));
const INSTALL =
  'holdfast deploy --context NAME --registry REGISTRY, or: ' +
  `helm upgrade --install holdfast ${CHART} --namespace holdfast-system --create-namespace ` +
  '--set image.repository=REGISTRY/holdfast --set databaseImage.repository=REGISTRY/holdfast-database';

/** Runs all checks. If the API server is unreachable, that is the only finding. */
export async function checkCluster(input: CheckInput): Promise<Finding[]> {
  const server = await checkServer(input);
  if (!server.ok && server.remedy === undefined) return [server];
  const found = await Promise.all(
    Object.entries(CHECKS).map(async ([name, check]) => attempt(name, check, input)),
  );
  return [server, ...found.flatMap((findings) => findings ?? [])];
}

/**
 * Runs the checks of what `deploy` needs and cannot install. Without metrics an application runs, so that is a warning.
 * @throws UserError, or OperationError when the API server is unreachable
 */
export async function requirePrerequisites(
  input: CheckInput,
  notify: (message: string) => void,
): Promise<void> {
  const describe = ({ check, found, remedy }: Finding): string => `${check}: ${found}; ${remedy}`;
  const server = await checkServer(input);
  if (!server.ok)
    throw server.remedy === undefined ? new OperationError(server.found) : new UserError(describe(server));
  const [storage, metrics] = await Promise.all([
    attempt('storage class', checkStorage, input),
    checkMetrics(input),
  ]);
  if (storage?.ok === false) throw new UserError(describe(storage));
  if (metrics?.ok === false) notify(`warning: ${describe(metrics)}`);
}

const CHECKS: Readonly<Record<string, Check>> = {
  definition: checkDefinition,
  controller: checkController,
  versions: checkVersions,
  nodes: checkNodes,
  metrics: checkMetrics,
  'storage class': checkStorage,
  volumes: checkVolumes,
  'load balancer': ({ app }) => Promise.resolve(app && balancerFinding(app)),
  'network policies': checkPolicies,
  rights: checkPermissions,
  pods: checkPods,
  placement: checkPlacement,
  'controller placement': checkControllerPlacement,
  upgrade: checkUpgrade,
};

/** A check that the user lacks permission for does not fail. */
async function attempt<Result>(
  name: string,
  check: Check<Result>,
  input: CheckInput,
): Promise<Result | Finding> {
  try {
    return await check(input);
  } catch (error) {
    if (!isForbidden(error)) throw error;
    return { check: name, ok: true, found: 'not known: you lack the permission to check' };
  }
}

async function checkServer({ client }: CheckInput): Promise<Finding> {
  const check = 'api server';
  try {
    const { body } = await client.raw('GET', '/version');
    const version = parseObject(body.toString()) ?? {};
    const found = `${String(version['gitVersion'])} at ${client.server}`;
    return isRecent(version)
      ? { check, ok: true, found }
      : { check, ok: false, found, remedy: `Kubernetes 1.${OLDEST_MINOR} or later is needed` };
  } catch (error) {
    if (error instanceof KubeUnreachable) return { check, ok: false, found: error.message };
    throw error;
  }
}

/** A vendor may write `30+`. */
function isRecent({ major, minor }: Readonly<Record<string, unknown>>): boolean {
  return Number(major) > 1 || Number.parseInt(String(minor), 10) >= OLDEST_MINOR;
}

async function checkDefinition({ client }: CheckInput): Promise<Finding> {
  const desired = appCustomResourceDefinition() as KubeObject;
  const { name } = desired.metadata;
  const live = await client.get<KubeObject>(RESOURCE_TYPES.CustomResourceDefinition, { name });
  const check = 'definition';
  if (live === undefined) return { check, ok: false, found: 'the App CRD is not installed', remedy: INSTALL };
  const difference = differenceOf(valueAt(desired, 'spec', 'versions'), valueAt(live, 'spec', 'versions'));
  if (difference === undefined) return { check, ok: true, found: name };
  const found = `${name} is from another version of Holdfast than this program (${difference})`;
  return { check, ok: false, found, remedy: INSTALL };
}

/** Whether a controller is ready. It is assumed to be if the user may not list Deployments. */
export async function hasController(client: CheckInput['client']): Promise<boolean> {
  try {
    return (await checkController({ client })).ok;
  } catch (error) {
    if (isForbidden(error)) return true;
    throw error;
  }
}

async function checkController({ client }: Pick<CheckInput, 'client'>): Promise<Finding> {
  const { items } = await client.list<Deployment>(RESOURCE_TYPES.Deployment, CONTROLLERS);
  const [deployment] = items;
  const check = 'controller';
  if (deployment === undefined) return { check, ok: false, found: 'not installed', remedy: INSTALL };
  const { name, namespace = '' } = deployment.metadata;
  const ready = deployment.status?.readyReplicas ?? 0;
  const found = `${name} in ${namespace}, ${ready} ready`;
  if (ready > 0) return { check, ok: true, found };
  return { check, ok: false, found, remedy: `kubectl describe pods --namespace ${namespace}` };
}

async function checkVersions({ client, namespace, app }: CheckInput): Promise<Finding> {
  const versions = await readVersions(client, app && { namespace, name: app.name });
  const mismatch = clusterMismatch(versions);
  if (mismatch === undefined) return { check: 'versions', ok: true, found: describeVersions(versions) };
  const { cli, controller = cli } = versions;
  const isUpgrade = !mismatch.isTooOld && compareVersions(controller, cli) < 0;
  const blocker = isUpgrade ? await visibleUpgradeBlocker(client) : undefined;
  const remedy = blocker === undefined ? mismatch.remedy : `${blocker}\nThen ${mismatch.remedy}`;
  return { check: 'versions', ok: false, found: mismatch.found, remedy };
}

async function checkUpgrade({ app, flags = '', ...cluster }: CheckInput): Promise<Finding[]> {
  return app === undefined ? [] : upgradeFindings(await clusterUpgradeFacts(cluster, app, flags));
}

const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';

/** Whether an administrator has tainted the node as shut down. */
function isOutOfService({ spec }: KubeObject & { readonly spec?: unknown }): boolean {
  const taints = valueAt(spec, 'taints');
  return Array.isArray(taints) && taints.some((taint) => valueAt(taint, 'key') === OUT_OF_SERVICE);
}

function takeTaintOff(node: string): string {
  return `${node} is back, but takes no pods until its taint is removed: kubectl taint nodes ${node} ${OUT_OF_SERVICE}-`;
}

async function checkNodes({ client }: CheckInput): Promise<Finding> {
  const { items } = await client.list<Node>(RESOURCE_TYPES.Node);
  const ready = items.length - unreachableNodes(items).size;
  const about = { check: 'nodes', found: `${ready} of ${items.length} ready` };
  const back = items.find((node) => isConditionTrue(node, 'Ready') && isOutOfService(node));
  if (back !== undefined) return { ...about, ok: false, remedy: takeTaintOff(back.metadata.name) };
  if (ready >= 2) return { ...about, ok: true };
  const remedy = 'add a node: with fewer than two, everything stops when one does';
  return { ...about, ok: false, remedy };
}

/** The `doctor` checks that warn when the loss of one node would take down more pods than necessary. */
async function checkPlacement({ client, namespace, app }: CheckInput): Promise<Finding | undefined> {
  const labelSelector = app === undefined ? APP_LABEL : `${APP_LABEL}=${app.name}`;
  const { items } = await client.list<Pod>(RESOURCE_TYPES.Pod, { namespace, labelSelector });
  const apps = Map.groupBy(items, ({ metadata }) => metadata.labels?.[APP_LABEL]);
  return finding('placement', [...apps.values()], client);
}

/** Without a controller, session replicas are not promoted when a node is lost. */
async function checkControllerPlacement({ client }: CheckInput): Promise<Finding | undefined> {
  const { items } = await client.list<Pod>(RESOURCE_TYPES.Pod, CONTROLLERS);
  // An administrator who has chosen nodes for the controllers may want them on the same one.
  const unpinned = items.filter(
    ({ spec }) =>
      !('affinity' in spec) &&
      Object.keys(spec.nodeSelector ?? {}).every((key) => key === ARCHITECTURE_LABEL),
  );
  const installations = Map.groupBy(unpinned, ({ metadata }) => metadata.namespace);
  return finding('controller placement', [...installations.values()], client);
}

async function finding(
  check: string,
  groups: readonly (readonly Pod[])[],
  client: CheckInput['client'],
): Promise<Finding | undefined> {
  if (groups.length === 0) return undefined;
  const { items: nodes } = await client.list<Node>(RESOURCE_TYPES.Node);
  const warnings = groups.flatMap((pods) => sharedNodes(pods, nodes) ?? []);
  if (warnings.length > 0) return { check, ok: true, warning: true, found: warnings.join('\n') };
  return { check, ok: true, found: 'as spread as the nodes allow' };
}
