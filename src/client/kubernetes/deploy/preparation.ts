/**
 * Everything that comes before the App is applied: images, the controller, the namespace and the pull secret. Planning
 * changes nothing. Each step is idempotent and is planned from what exists, so running a failed deploy again resumes it.
 */
import { messageOf, OperationError, UserError } from '../../../base/errors.ts';
import { version } from '../../../base/own-build.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import { unlessForbidden } from '../../../kube/kube-error.ts';
import { RESOURCE_TYPES, type ObjectMeta } from '../../../kube/kube-object.ts';
import type { Node } from '../../../platform/kubernetes/observe/kinds.ts';
import type { Target } from '../../app-client.ts';
import { findApp } from '../app-access.ts';
import { withExplicitContext, type Cluster } from '../connection.ts';
import { requirePrerequisites } from '../doctor/cluster-checks.ts';
import { pullSecretName, withImages, withMigrationsImage } from './built-images.ts';
import { bundleOf } from './bundle.ts';
import type { ClusterFile } from './cluster-file.ts';
import { CONTROLLER } from './controller/controller-objects.ts';
import type { ControllerPlan } from './controller/controller-plan.ts';
import { helmUpgrade } from './controller/helm-upgrade.ts';
import { checkedControllerPlan, installController } from './controller/install-controller.ts';
import { createNamespace } from './create-namespace.ts';
import { buildCommand, findBuilder } from './images/builder.ts';
import { loadCommand, nodeStore, registryStore, taggedName, type ImageStore } from './images/image-store.ts';
import { migrationsImage } from './images/migrations-image.ts';
import { basicAuth, findLogin, type Login } from './images/registry-login.ts';
import { parseRegistry, type Registry } from './images/registry.ts';
import { runFolded } from './images/run-tool.ts';
import { ownImages, ownTag, serviceImages, type DesiredImage } from './images/desired-images.ts';
import {
  architectureIn,
  onArchitecture,
  platformOf,
  platformsOf,
  requireControllerNode,
  usableNodes,
} from './images/node-platform.ts';
import { isCloudToken, publicationWarning } from './images/registry-exposure.ts';
import type { MigrationContents } from './migration-files.ts';

export interface Preparation {
  /** What is already there. */
  readonly kept: readonly string[];
  readonly steps: readonly Step[];
  /** Returns the file with its images, once the steps have run. */
  file(): ClusterFile;
}

interface Step {
  readonly description: string;
  run(): Promise<unknown>;
}

interface Inputs {
  readonly target: Target;
  readonly cluster: Cluster;
  readonly file: ClusterFile;
  /** The migrations, if they need an image. */
  readonly migrations: MigrationContents | undefined;
}

/** The references that pods use. A step adds those that were missing. */
type References = Map<DesiredImage, string>;

/** Returns undefined if images have nowhere to go: there is no registry, and the cluster is not a local one. */
export async function planPreparation(
  inputs: Inputs,
  address: string | undefined,
): Promise<Preparation | undefined> {
  const { target, cluster, file } = inputs;
  const { client, namespace } = cluster;
  const registry = address === undefined ? undefined : await withLogin(parseRegistry(address), target);
  const load = loadCommand((await withExplicitContext(target)).context ?? '');
  if (registry === undefined && load === undefined) return undefined;
  // Files that cannot be sent are reported before any build.
  const unbuilt = withImages(file, () => undefined);
  await bundleOf(
    inputs.migrations === undefined ? unbuilt : withMigrationsImage(unbuilt, undefined),
    namespace,
  );
  await requirePrerequisites({ client, namespace, app: file.app }, target.notify);
  const nodes = (await client.list<Node>(RESOURCE_TYPES.Node).catch(unlessForbidden))?.items ?? [];
  const store =
    registry === undefined ? nodeStore(load ?? [], nodes, target) : registryStore(registry, target);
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
    isMixed: platformsOf([...untainted, ...usable]).length > 1,
    // A new selector would replace the pods of an App that runs well without it.
    selectsNodes: live === undefined || architectureIn(live.spec) !== undefined,
  };
}

async function withLogin(registry: Registry, { env }: Target): Promise<Registry> {
  return { ...registry, env, login: await findLogin(registry.prefix, env) };
}

interface Destination {
  readonly store: ImageStore;
  readonly registry: Registry | undefined;
  readonly platform: string;
  /** The platforms of the nodes that would take the controller, unless the user has chosen one. */
  readonly ofController: readonly string[];
  /** Whether the nodes have several architectures. */
  readonly isMixed: boolean;
  /** Whether the App is kept on the nodes of that platform. */
  readonly selectsNodes: boolean;
}

async function planSteps(inputs: Inputs, destination: Destination): Promise<Preparation> {
  const { target, cluster, file, migrations } = inputs;
  const { store, registry, platform, selectsNodes } = destination;
  const architecture = platform.replace('linux/', '');
  const { controller, own } = await planOwn(inputs, destination);
  const isKept = controller.action === 'keep';
  const services = await serviceImages(file, platform);
  const ofMigrations = migrations && migrationsImage(file.app.name, migrations, platform, target.env);
  const images = [...services, ...(ofMigrations ? [ofMigrations] : []), ...own];
  const references: References = new Map();
  const found = await Promise.all(images.map((image) => store.find(image)));
  for (const [index, image] of images.entries())
    if (found[index] !== undefined) references.set(image, found[index]);
  const [present, missing] = [images.filter((_, i) => found[i]), images.filter((_, i) => !found[i])];
  const warning = publicationWarning(
    registry,
    missing.filter((image) => !own.includes(image)),
  );
  if (warning !== undefined) target.notify(warning);
  const secret =
    file.spec['imagePullSecrets'] === undefined ? secretSteps(cluster, file.app.name, registry) : [];
  const imageOf = (service: string): string | undefined =>
    [...references].find(([image]) => image.services.includes(service))?.[1];
  const ownReferences = (): Map<string, string> =>
    new Map(own.map((image) => [image.name, references.get(image) ?? '']));
  return {
    kept: [
      ...present.map((image) => `keep ${taggedName(store, image)}`),
      ...(isKept ? [controller.description] : []),
    ],
    steps: [
      ...(await imageSteps(missing, destination, references, target)),
      ...(isKept ? [] : await controllerSteps(inputs, controller, ownReferences, destination)),
      ...(await namespaceSteps(cluster)),
      ...secret,
    ],
    file() {
      const built = onArchitecture(
        withImages(file, imageOf, secret.length > 0),
        selectsNodes ? architecture : undefined,
      );
      return ofMigrations ? withMigrationsImage(built, references.get(ofMigrations)) : built;
    },
  };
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

async function imageSteps(
  images: readonly DesiredImage[],
  { store, platform }: Destination,
  references: References,
  target: Target,
): Promise<Step[]> {
  if (images.length === 0) return [];
  const builder = await findBuilder(target);
  return images.flatMap((image) => {
    const name = taggedName(store, image);
    return [
      {
        description: `build ${name} for ${platform} with ${builder}`,
        run: () => image.withInput((input) => runFolded(buildCommand(builder, name, input), target)),
      },
      {
        description: `${store.verb} ${name}`,
        run: async () => references.set(image, await store.add(image, builder)),
      },
    ];
  });
}

/** @param images returns the references of Holdfast's images by name, once they have been pushed */
async function controllerSteps(
  { cluster: { client }, target }: Inputs,
  { description, release }: ControllerPlan,
  images: () => ReadonlyMap<string, string>,
  { registry, platform }: Destination,
): Promise<Step[]> {
  if (release !== undefined) return [{ description, run: () => helmUpgrade(release, images(), target) }];
  const cluster = { client, namespace: CONTROLLER.namespace };
  const secret = secretSteps(cluster, CONTROLLER.name, registry);
  const pullSecret = secret.length === 0 ? undefined : pullSecretName(CONTROLLER.name);
  const architecture = platform.replace('linux/', '');
  return [
    ...(await namespaceSteps(cluster)),
    ...secret,
    {
      description,
      run: () => installController(client, { images: images(), pullSecret, architecture }, target),
    },
  ];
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

function secretSteps({ client, namespace }: Cluster, owner: string, registry: Registry | undefined): Step[] {
  if (registry?.login === undefined || isCloudToken(registry.host, registry.login)) return [];
  const { host, login } = registry;
  const name = pullSecretName(owner);
  const description = `store your login for ${host} in the pull secret ${namespace}/${name}`;
  return [{ description, run: () => applyPullSecret(client, { namespace, name }, host, login) }];
}

/** Runs the steps in order, and returns the file with its images. A failure names its step. */
export async function prepare(
  preparation: Preparation,
  { notify, interrupted }: Target,
): Promise<ClusterFile> {
  const { steps } = preparation;
  for (const [index, step] of steps.entries()) {
    notify(`[${index + 1}/${steps.length}] ${step.description}`);
    try {
      await step.run();
      if (interrupted.aborted) throw new OperationError('interrupted');
    } catch (error) {
      const message = `cannot ${step.description}: ${messageOf(error)}\nRun the command again to resume.`;
      throw error instanceof UserError ? new UserError(message) : new OperationError(message);
    }
  }
  return preparation.file();
}

/**
 * Stores a registry login in a cluster, so that its nodes can pull. Only the login of this one registry leaves the
 * user's machine.
 */
async function applyPullSecret(
  client: KubeClient,
  metadata: ObjectMeta,
  host: string,
  login: Login,
): Promise<void> {
  const config = JSON.stringify({ auths: { [host]: { auth: basicAuth(login) } } });
  await client.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata,
    type: 'kubernetes.io/dockerconfigjson',
    data: { '.dockerconfigjson': Buffer.from(config).toString('base64') },
  });
}
