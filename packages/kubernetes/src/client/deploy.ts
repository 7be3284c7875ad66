/** Deploys a `holdfast.yaml` to a cluster, or shows what deploying it would send and change. */
import { isDeepStrictEqual } from 'node:util';
import { isBucket } from '@holdfast/backup/options';
import { UserError, type Environment } from '@holdfast/base';
import { version } from '@holdfast/base/processes';
import { initialDataAdvice, targetFlags, type Target } from '@holdfast/client';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';
import { notesForCluster } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import type { Manifest } from '../platform/objects/manifest.ts';
import type { Images } from '../platform/objects/container-settings.ts';
import { renderedObjects } from '../platform/objects/rendered-objects.ts';
import type { AppRef } from './app-access.ts';
import { refuseTooOld, warnOfOtherVersions } from './cluster-versions.ts';
import { connectCluster, type Cluster } from './connection.ts';
import { applyApp, tryApply } from './deploy/apply-app.ts';
import { asExistingCopy, asNewCopy } from './deploy/as-copy.ts';
import { asDeployed, deployedSpec } from './deploy/as-deployed.ts';
import { builtServices, withDeployedAdditions, withoutBuilds } from './deploy/built-images.ts';
import { appManifest, bundleOf } from './deploy/bundle.ts';
import { clusterDotenvClashes, loadClusterFile, type ClusterFile } from './deploy/cluster-file.ts';
import { createNamespace } from './deploy/create-namespace.ts';
import { differences, mayShowOfSpec, type Difference } from './deploy/differences.ts';
import { migrationsForImages } from './deploy/migration-files.ts';
import { objectChanges, type ObjectChange } from './deploy/object-changes.ts';
import type { Preparation } from './deploy/preparation.ts';
import { removeOldFiles, tieToApp, uploadFiles } from './deploy/upload-files.ts';
import { warnOfBalancer } from './doctor/balancer-check.ts';
import { requireVolumes } from './doctor/volume-checks.ts';
import { checkSecrets } from './deploy/check-secrets.ts';
import { recreateRequest } from './recreate-request.ts';
import { rolloutOf, type Rollout } from './rollout.ts';
import { initialDataHold } from './deploy/new-database.ts';

export interface DeployRequest {
  readonly createNamespace?: boolean;
  /** Whether the caller follows the rollout. One that does not may create missing Secrets afterwards. */
  readonly wait?: boolean;
  /** Overrides fields that other field managers have set in the App. */
  readonly force?: boolean;
  /** Where built images are pushed. With it, the controller, the namespace and the pull secret are set up too. */
  readonly registry?: string | undefined;
  /** Allows the user's registry login to be stored in the cluster, if pulling needs one. */
  readonly copyLogin?: boolean | undefined;
  /** Allows a first push to a repository that may be public. */
  readonly allowPublic?: boolean;
  /** Stops the old instances of every changed service before a new one starts. */
  readonly recreate?: boolean;
  readonly restore?: RestoreDeployment;
}

/** How a deployment differs when it is part of a restore. That sets the missing Secrets afterwards. */
export interface RestoreDeployment {
  /** Why no migration may run and no first release may start. The App has it from its first moment. */
  readonly hold: string | undefined;
  /** The namespace whose App has the images, if there is no registry to build them for. */
  readonly original: string;
}

export interface Deployed {
  readonly rollout: Rollout;
  /** Whether this deploy took care of the images and the cluster, and did not just apply the file. */
  readonly isPrepared: boolean;
  readonly hasSmokeRequests: boolean;
  /** If backups go to a bucket: whether they do so in another way than before. */
  readonly store: 'new' | 'unchanged' | undefined;
}

interface DeployPlan {
  readonly cluster: Cluster;
  readonly file: ClusterFile;
  readonly preparation: Preparation | undefined;
}

/** Changes nothing. */
async function planDeploy(target: Target, request: DeployRequest): Promise<DeployPlan> {
  const { registry, wait, restore } = request;
  const cluster = await connectCluster(target);
  const file = await loadForCluster(target, cluster, restore);
  await refuseTooOld(cluster.client, { namespace: cluster.namespace, name: file.app.name });
  for (const clash of await clusterDotenvClashes(file)) target.notify(`warning: ${clash}`);
  if (restore === undefined) await checkSecrets(cluster, file.app, target, wait !== false);
  await requireVolumes({ ...cluster, app: file.app }, target.notify);
  warnOfBalancer(file.app, target.notify);
  const migrations = await migrationsForImages(file);
  const needsImages = migrations.length > 0 || builtServices(file).length > 0;
  const preparation =
    registry === undefined && !needsImages
      ? undefined
      : await (
          await import('./deploy/preparation.ts')
        ).planPreparation({ target, cluster, file, migrations, ...consentIn(request) }, registry);
  if (preparation !== undefined) return { cluster, file, preparation };
  if (restore !== undefined)
    return {
      cluster,
      file: await asOriginal(file, { ...cluster, namespace: restore.original }),
      preparation,
    };
  requireImages(file, target);
  return { cluster, file, preparation };
}

/** A restore pushes to the repositories of an installation that has existed. */
function consentIn({
  copyLogin,
  allowPublic,
  force,
  restore,
}: DeployRequest): Record<'mayCopyLogin' | 'mayPublish' | 'force', boolean> {
  return {
    force: force === true,
    mayCopyLogin: copyLogin === true,
    mayPublish: allowPublic === true || restore !== undefined,
  };
}

async function loadForCluster(
  target: Target,
  cluster: Cluster,
  restore: RestoreDeployment | undefined,
): Promise<ClusterFile> {
  const file = await loadWithNotes(target);
  return restore === undefined
    ? asExistingCopy(file, cluster, target)
    : asNewCopy(file, cluster, restore.original, target);
}

/** A restore without a registry needs a controller that is installed, and images that were built before. */
async function asOriginal(file: ClusterFile, original: Cluster): Promise<ClusterFile> {
  const advice = 'Add --registry REGISTRY, or name an environment that has one';
  const deployed = await deployedSpec(original, file).catch((cause: unknown) => {
    if (!(cause instanceof UserError)) throw cause;
    throw new UserError(
      `Holdfast is not installed in this cluster, and its images need a registry. ${advice}`,
    );
  });
  if (deployed !== undefined) return asDeployed(file, deployed);
  const unbuilt = file.app.services.find(({ image }) => image === undefined);
  if (unbuilt === undefined) return file;
  throw new UserError(`services.${unbuilt.name} has \`build\`, so its image needs a registry. ${advice}`);
}

/** Without a build, a service falls back on its `image`. @throws UserError if it has none */
function requireImages(file: ClusterFile, { notify }: Target): void {
  withoutBuilds(file.spec.services);
  for (const name of builtServices(file))
    notify(`warning: services.${name} uses its \`image\`; only deploy with --registry builds it`);
}

function describePlan({ cluster, file, preparation }: DeployPlan): string[] {
  const { kept = [], steps = [] } = preparation ?? {};
  const apply = `apply the App ${file.app.name} in ${cluster.namespace}`;
  return [...kept, ...steps.map(({ description }) => description), apply];
}

/** Returns what `deployApp` would do, one line for each step. */
export async function previewDeploy(target: Target, request: DeployRequest): Promise<string[]> {
  const plan = await planDeploy(target, request);
  // A preparation has already checked that the files can be sent.
  if (plan.preparation === undefined) await bundleOf(plan.file, plan.cluster.namespace);
  const how =
    request.recreate === true
      ? ['stop the old instances of each changed service, and then start the new ones']
      : [];
  return [...describePlan(plan), ...how];
}

/** Announces the plan, and carries it out up to the App. */
async function preparedFile(plan: DeployPlan, target: Target): Promise<ClusterFile> {
  if (plan.preparation === undefined) return plan.file;
  target.notify([`Plan for ${plan.cluster.client.server}:`, ...describePlan(plan)].join('\n  '));
  return (await import('./deploy/preparation.ts')).prepare(plan.preparation, target);
}

/**
 * Prepares the images and the cluster, validates the App with a dry run, uploads its files, and applies it.
 * @throws UserError before the App is applied
 */
export async function deployApp(target: Target, request: DeployRequest): Promise<Deployed> {
  const plan = await planDeploy(target, request);
  const { cluster } = plan;
  const { client, namespace } = cluster;
  const file = await preparedFile(plan, target);
  const deployed = await deployedSpec(cluster, file);
  const { ref, spec, files } = await bundleOf(withDeployedAdditions(file, deployed), namespace);
  await warnOfOtherVersions({ client, ref }, target);
  const hold = await holdFor(file, { client, ref }, request, target);
  const recreate = request.recreate === true ? await recreateRequest({ client, ref }) : undefined;
  const application = { ref, spec, force: request.force === true, hold, recreate };
  if (request.createNamespace === true) await createNamespace(cluster);
  await tryApply(client, application);
  for (const upload of files) await uploadFiles(client, upload);
  const object = await applyApp(client, application);
  for (const upload of files) await tieToApp(client, upload, object);
  await removeOldFiles(client, object, files);
  const rollout = rolloutOf({ client, ref }, object);
  target.notify(`${ref.name} is deployed to ${namespace}, generation ${rollout.generation}`);
  const store = isDeepStrictEqual(spec.backup, deployed?.backup) ? 'unchanged' : 'new';
  return {
    rollout,
    isPrepared: plan.preparation !== undefined,
    hasSmokeRequests: file.app.smoke.length > 0,
    store: isBucket(file.app.backup?.to ?? '') ? store : undefined,
  };
}

async function holdFor(
  { app }: ClusterFile,
  cluster: Parameters<typeof initialDataHold>[1],
  { restore, wait }: DeployRequest,
  target: Target,
): Promise<string | undefined> {
  const hold = restore === undefined ? await initialDataHold(app, cluster) : restore.hold;
  if (hold === AWAITS_INITIAL_DATA && wait === false)
    target.notify(
      `warning: no service starts until you run: holdfast database import --initial-data${targetFlags(target)}`,
    );
  return hold;
}

export interface AppDiff {
  readonly ref: AppRef;
  readonly app: 'missing' | 'there';
  readonly spec: readonly Difference[];
  readonly objects: readonly ObjectChange[];
}

/** Compares the file with the deployed App, and the objects that each renders to. Secret values are masked. */
export async function diffApp(target: Target): Promise<AppDiff> {
  const cluster = await connectCluster(target);
  const { namespace } = cluster;
  const file = await asExistingCopy(await loadClusterFile(target), cluster, target);
  const live = await deployedSpec(cluster, file);
  const completed = await asDeployed(file, live);
  const { ref, spec } = await bundleOf(completed, namespace);
  const hasImage = (await migrationsForImages(file)).length > 0;
  const built = [...builtServices(file), ...(hasImage ? ['the migrations'] : [])].join(', ');
  if (built !== '')
    target.notify(`the images of ${built} are not compared; deploy --dry-run shows which would be built`);
  return {
    ref,
    app: live === undefined ? 'missing' : 'there',
    spec: differences(live, spec, mayShowOfSpec),
    objects: objectChanges(live, spec, { namespace, images: defaultImages(target.env) }),
  };
}

/** Returns what `deployApp` would send or, with `objects`, what the controller would create. It needs no cluster. */
export async function renderApp(
  target: Target,
  { objects }: { readonly objects?: boolean },
): Promise<readonly Manifest[]> {
  const { namespace = 'default' } = target;
  const file = await loadWithNotes(target);
  requireImages(file, target);
  const bundle = await bundleOf(file, namespace);
  for (const note of initialDataAdvice(file.app)) target.notify(`warning: ${note}`);
  if (objects === true)
    return renderedObjects(appFromData(bundle.spec), { namespace, images: defaultImages(target.env) });
  if (bundle.files.some(({ kind }) => kind === 'Secret'))
    target.notify("warning: the output has Secrets with the content of the services' files");
  return [...bundle.files, appManifest(bundle)];
}

async function loadWithNotes(target: Target): Promise<ClusterFile> {
  const file = await loadClusterFile(target);
  for (const note of notesForCluster(file.app)) target.notify(`warning: ${note}`);
  return file;
}

/** Only the controller knows its real images, so these are the chart's defaults. */
function defaultImages(env: Environment): Images {
  const tag = version();
  return {
    holdfast: env['HOLDFAST_IMAGE'] ?? `localhost/holdfast:${tag}`,
    database: env['HOLDFAST_DATABASE_IMAGE'] ?? `localhost/holdfast-database:${tag}`,
    pullPolicy: 'IfNotPresent',
  };
}
