/** Exports a `holdfast.yaml` as a Helm chart that needs no further values. */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { defined, errorCode, OperationError, UserError } from '@holdfast/base';
import { isMissing, readIfThere } from '@holdfast/base/files';
import { PACKAGE_FOLDER } from '@holdfast/base/processes';
import { initialDataAdvice, type Target } from '@holdfast/client';
import { notesForCluster } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { findApp } from './app-access.ts';
import { connectCluster, type Cluster } from './connection.ts';
import { builtServices, pullSecretName, withDeployedAdditions } from './deploy/built-images.ts';
import { bundleOf } from './deploy/bundle.ts';
import { loadClusterFile, type ClusterFile } from './deploy/cluster-file.ts';
import { migrationsForImages } from './deploy/migration-files.ts';
import { EXPORT_HEADER, exportedChart, type ChartFiles } from './export/chart-text.ts';
import { readDeployed, type Deployed } from './export/deployed-images.ts';
import type { FromRegistry } from './export/from-registry.ts';
import { pinImages, withBuiltMigrations } from './export/pin-images.ts';
import { readMountedFiles, refuseSecrets } from './export/secret-content.ts';
import { helmTimeout, longestWait } from './longest-wait.ts';

const APP_CHART = join(PACKAGE_FOLDER, 'charts/app');

export interface ExportRequest {
  readonly folder: string;
  /** The image of the chart's hooks. The default is that of the deployed routers, or else the registry's. */
  readonly holdfastImage?: string;
  /** Where built images are looked up. Without it, they are those of the deployed App. */
  readonly registry?: string | undefined;
}

export interface Exported {
  readonly name: string;
  /** The namespace that the digests were taken from. The chart itself can be installed in any. */
  readonly namespace?: string;
  readonly folder: string;
  /** The pinned images, by their key in the values. */
  readonly images: Readonly<Record<string, string>>;
  /** The `--timeout` that Helm needs for this chart. */
  readonly timeout: string;
}

/** @throws UserError before anything is written, for a secret, an image without a digest, or a folder with other content */
export async function exportApp(target: Target, request: ExportRequest): Promise<Exported> {
  if (target.context === undefined && target.namespace !== undefined)
    throw new UserError('--namespace says where to look up digests, so it needs --context NAME');
  const file = await loadClusterFile(target);
  const { name } = file.app;
  const cluster = target.context === undefined ? undefined : await connectCluster(target);
  const deployed = cluster && (await deployedIn(cluster, name, request));
  const pushed = await pushedFor(file, deployed, request, target);
  const written = await completedSpec(file, pushed, deployed, target);
  const ofHooks = request.holdfastImage ?? deployed?.holdfast ?? pushed?.holdfast;
  const { spec, holdfast, images, notes } = pinImages(written, ofHooks, deployed);
  // The namespace is not exported, because the chart takes it from the release.
  const bundle = await bundleOf({ ...file, spec, app: appFromData(spec) }, 'default');
  const mounted = await readMountedFiles(file);
  refuseSecrets({ spec, mounted, uploads: bundle.files });
  const folder = resolve(target.cwd, request.folder);
  const waitSeconds = longestWait(file.app);
  await writeChart(folder, exportedChart(await readChart(APP_CHART), bundle, holdfast, waitSeconds));
  for (const note of [...notesForCluster(file.app), ...initialDataAdvice(file.app), ...notes])
    target.notify(`warning: ${note}`);
  if ((await pushed?.isUnchanged()) === false)
    target.notify(
      `warning: ${request.folder} is part of a build context, so each export makes the images outdated. Add it to .dockerignore`,
    );
  for (const path of new Set(mounted.map(({ file: named }) => named)))
    target.notify(
      `warning: the chart contains ${path} unencrypted; commit it only if that file has no secret`,
    );
  return {
    name,
    ...defined({ namespace: cluster?.namespace }),
    folder,
    images,
    timeout: helmTimeout(waitSeconds),
  };
}

/** With a registry, the App need not exist yet. */
async function deployedIn(
  cluster: Cluster,
  name: string,
  { registry }: ExportRequest,
): Promise<Deployed | undefined> {
  const { client, namespace } = cluster;
  const isNew = registry !== undefined && (await findApp(client, { namespace, name })) === undefined;
  return isNew ? undefined : readDeployed(cluster, name);
}

/** Returns undefined if there is no registry, or nothing to look up in it. */
async function pushedFor(
  file: ClusterFile,
  deployed: Deployed | undefined,
  { registry, holdfastImage }: ExportRequest,
  target: Target,
): Promise<FromRegistry | undefined> {
  if (registry === undefined) return undefined;
  const hasBuilds = builtServices(file).length > 0 || (await migrationsForImages(file)).length > 0;
  if (!hasBuilds && (holdfastImage ?? deployed?.holdfast) !== undefined) return undefined;
  // A deployed App keeps its node selector, or its lack of one.
  return (await import('./export/from-registry.ts')).fromRegistry(
    file,
    registry,
    deployed === undefined,
    target,
  );
}

/** Adds what `deploy` adds to the file's spec. */
async function completedSpec(
  file: ClusterFile,
  pushed: FromRegistry | undefined,
  deployed: Deployed | undefined,
  { notify }: Target,
): Promise<ClusterFile['spec']> {
  const { spec } = withDeployedAdditions({ ...file, spec: pushed?.spec ?? file.spec }, deployed?.spec);
  if (spec.imagePullSecrets !== file.spec.imagePullSecrets)
    notify(`warning: the chart needs the pull secret ${pullSecretName(file.app.name)} in its namespace`);
  const built = pushed === undefined ? await migrationsForImages(file) : [];
  return built.reduce((before, { additional }) => withBuiltMigrations(before, additional), spec);
}

async function readChart(folder: string): Promise<ChartFiles> {
  const paths = (await readdir(folder, { recursive: true })).filter((path) =>
    /^(templates\/.+|[^/]+)\.(yaml|json|tpl|txt)$/.test(path),
  );
  const files = paths.map(async (path) => [path, await readFile(join(folder, path), 'utf8')] as const);
  return Object.fromEntries(await Promise.all(files));
}

/**
 * Writes into a new or empty folder, or over an earlier export. Files that the user has added stay.
 * @throws UserError for any other folder
 */
async function writeChart(folder: string, files: ChartFiles): Promise<void> {
  await requireOwnFolder(folder);
  // The values come first, so that an interrupted export is recognized and can be repeated.
  for (const path of new Set(['values.yaml', ...Object.keys(files)])) {
    const file = join(folder, path);
    try {
      await mkdir(dirname(file), { recursive: true });
      await writeFile(file, files[path] ?? '');
    } catch (cause) {
      throw new OperationError(`${file} cannot be written, so the chart is incomplete`, { cause });
    }
  }
}

async function requireOwnFolder(folder: string): Promise<void> {
  const names = await readdir(folder).catch((cause: unknown) => {
    if (errorCode(cause) !== 'ENOTDIR' && isMissing(cause)) return [];
    throw new UserError(`${folder} cannot be used as a folder (${errorCode(cause)}); name another`, {
      cause,
    });
  });
  if (names.every((name) => name === '.git')) return;
  if ((await readIfThere(join(folder, 'values.yaml')))?.includes(EXPORT_HEADER) === true) return;
  throw new UserError(`${folder} has files that are not from an earlier export; name a new or empty folder`);
}
