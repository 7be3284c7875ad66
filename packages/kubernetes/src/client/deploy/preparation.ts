/**
 * Everything that comes before the App is applied: images, the controller, the namespace and the pull secret. Planning
 * changes nothing. Each step is idempotent and is planned from what exists, so running a failed deploy again resumes it.
 */
import { messageOf, UserError, valueAt } from '@holdfast/base';
import { version } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import { RESOURCE_TYPES, unlessForbidden } from '@holdfast/kube';
import { migratedDatabases, type AppSpec } from '@holdfast/spec';
import type { Node } from '../../platform/observe/kinds.ts';
import { findApp } from '../app-access.ts';
import { withExplicitContext, type Cluster } from '../connection.ts';
import { requirePrerequisites } from '../doctor/cluster-checks.ts';
import { tryApply } from './apply-app.ts';
import { asDeployed } from './as-deployed.ts';
import { pullSecretName, withImages, withMigrationsImages } from './built-images.ts';
import { bundleOf } from './bundle.ts';
import type { ClusterFile } from './cluster-file.ts';
import { refuseOldPods } from '../cluster-versions.ts';
import { CONTROLLER } from './controller/controller-objects.ts';
import type { ControllerPlan } from './controller/controller-plan.ts';
import { helmUpgrade } from './controller/helm-upgrade.ts';
import { checkedControllerPlan, installController } from './controller/install-controller.ts';
import { createNamespace } from './create-namespace.ts';
import { applicationImages, findImages, imageSteps, registryAt } from './images/image-steps.ts';
import { nodeStore, registryStore, taggedName, type ImageStore } from './images/image-store.ts';
import { isLocalCluster } from './images/local-clusters.ts';
import type { Registry } from './images/registry.ts';
import { ownImages, ownTag, type DesiredImage } from './images/desired-images.ts';
import {
  architectureIn,
  onArchitecture,
  platformOf,
  platformsOf,
  requireControllerNode,
  usableNodes,
} from './images/node-platform.ts';
import { publicationRefusal } from './images/registry-exposure.ts';
import type { ImageMigrations } from './migration-files.ts';
import { planPullSecrets, type PullSecret } from './pull-secrets.ts';
import { runSteps, type Step } from './steps.ts';

export interface Preparation {
  /** What is already there. */
  readonly kept: readonly string[];
  readonly steps: readonly Step[];
  /** Returns the file with its images, once the steps have run. */
  file(): ClusterFile;
}

interface Inputs {
  readonly target: Target;
  readonly cluster: Cluster;
  readonly file: ClusterFile;
  /** The migrations that need an image. */
  readonly migrations: readonly ImageMigrations[];
  readonly mayCopyLogin: boolean;
  readonly mayPublish: boolean;
  /** Overrides fields that other managers have set in the App. */
  readonly force: boolean;
}

/** Returns undefined if images have nowhere to go: there is no registry, and the cluster is not a local one. */
export async function planPreparation(
  inputs: Inputs,
  address: string | undefined,
): Promise<Preparation | undefined> {
  const { target, cluster, file } = inputs;
  const { client, namespace } = cluster;
  const registry = address === undefined ? undefined : await registryAt(address, target);
  const { context = '' } = await withExplicitContext(target);
  if (registry === undefined && !isLocalCluster(context)) return undefined;
  // Files that cannot be sent are reported before any build.
  const unbuilt = withImages(file, () => undefined);
  await bundleOf(
    withMigrationsImages(unbuilt, inputs.migrations, () => undefined),
    namespace,
  );
  await requirePrerequisites({ client, namespace, app: file.app }, target.notify);
  const nodes = (await client.list<Node>(RESOURCE_TYPES.Node).catch(unlessForbidden))?.items ?? [];
  const store =
    registry === undefined
      ? nodeStore({ context, nodes, system: process.platform }, target)
      : registryStore(registry, target);
  return planSteps(inputs, { store, registry, ...(await nodeChoice(inputs, nodes)) });
}

async function nodeChoice(
  { target, cluster: { client, namespace }, file: { app } }: Inputs,
  nodes: readonly Node[],
): Promise<Omit<Destination, 'store' | 'registry'>> {
  const usable = usableNodes(nodes, app);
  const live = await findApp(client, { namespace, name: app.name }).catch(unlessForbidden);
  const untainted = usableNodes(nodes, {});
  return {
    platform: platformOf(usable, target.env),
    ofController: target.env['HOLDFAST_PLATFORM'] === undefined ? platformsOf(untainted) : [],
    live: live?.spec,
    isMixed: platformsOf([...untainted, ...usable]).length > 1,
    // Adding a node selector would replace the pods of an App that runs well without one.
    selectsNodes: live === undefined || architectureIn(live.spec) !== undefined,
  };
}

interface Destination {
  readonly store: ImageStore;
  readonly registry: Registry | undefined;
  readonly platform: string;
  /** The platforms of the nodes that would take the controller, unless the user has chosen one. */
  readonly ofController: readonly string[];
  /** The spec of the App, if it exists. */
  readonly live: AppSpec | undefined;
  /** Whether the nodes have several architectures. */
  readonly isMixed: boolean;
  /** Whether the App is kept on the nodes of that platform. */
  readonly selectsNodes: boolean;
}

async function planSteps(inputs: Inputs, destination: Destination): Promise<Preparation> {
  const { target, cluster, file, migrations, mayCopyLogin } = inputs;
  const { store, registry, platform, selectsNodes } = destination;
  const architecture = platform.replace('linux/', '');
  const { controller, own } = await planOwn(inputs, destination);
  if (controller.action === 'upgrade') await refuseOldPods(cluster.client);
  const isKept = controller.action === 'keep';
  const ofNamespace = await namespaceSteps(cluster);
  await tryUnbuilt(inputs, destination.live, controller, ofNamespace);
  const application = await applicationImages(file, migrations, platform, target);
  const images = [...application.images, ...own];
  const references = await findImages(store, images);
  const missing = images.filter((image) => !references.has(image));
  const refusal = publicationRefusal(
    registry,
    missing.filter((image) => !own.includes(image)),
    destination.live,
  );
  if (refusal !== undefined && !inputs.mayPublish) throw new UserError(refusal);
  const installsController = !isKept && controller.release === undefined;
  const secrets = pullSecretsOf(inputs, destination, images, installsController);
  const { client } = cluster;
  const pulls = await planPullSecrets(
    { client, registry, secrets: Object.values(secrets), mayCopyLogin },
    target,
  );
  const forController = (): { images: Map<string, string>; pullSecret: string | undefined } => ({
    images: new Map(own.map((image) => [image.name, references.get(image) ?? ''])),
    pullSecret: pulls.has(secrets.controller) ? secrets.controller?.name : undefined,
  });
  return {
    kept: [
      ...[...references.keys()].map((image) => `keep ${taggedName(store, image)}`),
      ...(isKept ? [controller.description] : []),
    ],
    steps: [
      ...(await imageSteps(missing, destination, references, target)),
      ...(installsController ? await namespaceSteps({ client, namespace: CONTROLLER.namespace }) : []),
      ...ofNamespace,
      ...pulls.steps,
      ...(isKept ? [] : [controllerStep(inputs, controller, forController, architecture)]),
    ],
    file: () =>
      onArchitecture(
        application.fileWith(references, pulls.has(secrets.app)),
        selectsNodes ? architecture : undefined,
      ),
  };
}

/** Finds missing permissions, invalid values and conflicting fields before any build. The images stay as they are deployed. */
async function tryUnbuilt(
  { cluster, file, force }: Inputs,
  live: AppSpec | undefined,
  controller: ControllerPlan,
  ofNamespace: readonly Step[],
): Promise<void> {
  // A controller that is about to be installed brings the schema that the App must fit.
  if (controller.action !== 'keep' || ofNamespace.length > 0) return;
  const { ref, spec } = await bundleOf(await asDeployed(file, live), cluster.namespace);
  await tryApply(cluster.client, { ref, spec, force }).catch((error: unknown) => {
    // An admission policy may have refused only the placeholder that stands for an image which is not built yet.
    if (!/webhook|AdmissionPolicy/.test(messageOf(error))) throw error;
  });
}

/** Plans the controller, and lists the images of Holdfast itself that it needs. */
async function planOwn(
  { cluster, target }: Inputs,
  { store: { prefix }, platform, ofController, isMixed }: Destination,
): Promise<{ controller: ControllerPlan; own: DesiredImage[] }> {
  const helmBlocker = isMixed
    ? 'Helm manages it, and the nodes need multi-platform images; push those, then run helm upgrade'
    : undefined;
  const offer = { version: version(), prefix, tag: ownTag(platform), helmBlocker };
  const controller = await checkedControllerPlan(cluster.client, offer, target);
  if (controller.needsImages) requireControllerNode(platform, ofController);
  // The chart's default tag must exist, or the user's next `helm upgrade` with their own values would break the controller.
  const tag = controller.release === undefined ? offer.tag : offer.version;
  return { controller, own: controller.needsImages ? ownImages(tag, platform, target.env) : [] };
}

/**
 * Lists the pull secrets that the App and the controller may need. A file that names its own needs none, and with an empty list
 * the nodes have their own login. An App's routers and database run Holdfast's images.
 */
function pullSecretsOf(
  { cluster, file }: Inputs,
  { store, platform, live }: Destination,
  images: readonly DesiredImage[],
  installsController: boolean,
): Partial<Record<'app' | 'controller', PullSecret>> {
  const { name, services, database, imagePullSecrets } = file.app;
  const migrations = migratedDatabases(file.app).map((one) => one.migrations);
  const own = ['holdfast', 'holdfast-database'].flatMap((one) =>
    [ownTag(platform), version()].map((tag) => taggedName(store, { name: one, tag })),
  );
  const named = [...services, ...migrations, database].map((part) => valueAt(part, 'image'));
  const isNamed = file.spec.imagePullSecrets !== undefined;
  const app = {
    namespace: cluster.namespace,
    name: pullSecretName(name),
    images: [
      ...images.map((image) => taggedName(store, image)),
      ...named.filter((one) => typeof one === 'string'),
      ...own,
    ],
    isInUse: valueAt(live, 'imagePullSecrets', '0', 'name') === pullSecretName(name),
  };
  const controller = {
    namespace: CONTROLLER.namespace,
    name: pullSecretName(CONTROLLER.name),
    images: isNamed && imagePullSecrets.length === 0 ? [] : own,
    isInUse: false,
  };
  return { ...(!isNamed && { app }), ...(installsController && { controller }) };
}

/** @param ready returns the references of Holdfast's images by name, and their pull secret, once the earlier steps have run */
function controllerStep(
  { cluster: { client }, target }: Inputs,
  { description, release }: ControllerPlan,
  ready: () => { images: ReadonlyMap<string, string>; pullSecret: string | undefined },
  architecture: string,
): Step {
  const run = (): Promise<unknown> =>
    release === undefined
      ? installController(client, { ...ready(), architecture }, target)
      : helmUpgrade(client, release, ready().images, target);
  return { description, run };
}

/** A user who may not read the namespace could not create it either. */
async function namespaceSteps(cluster: Cluster): Promise<Step[]> {
  const { client, namespace: name } = cluster;
  const isMissing = await client
    .get(RESOURCE_TYPES.Namespace, { name })
    .then((found) => found === undefined, unlessForbidden);
  return isMissing === true
    ? [{ description: `create the namespace ${name}`, run: () => createNamespace(cluster) }]
    : [];
}

/** Runs the steps, and returns the file with its images. */
export async function prepare(preparation: Preparation, target: Target): Promise<ClusterFile> {
  await runSteps(preparation.steps, target);
  return preparation.file();
}
