/** The part of `restore --from` and `--into` that is a deployment. It goes through `deploy`'s own steps. */
import { credentialKeys } from '@holdfast/backup/options';
import { NOT_RESTORED_YET } from '@holdfast/backup/status';
import { UserError } from '@holdfast/base';
import { targetFlags, type Target } from '@holdfast/client';
import { keepCredentials, lackOfKey, refuseLacks, type RebuildRequest } from '@holdfast/client/backup';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { migratedDatabases, type App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { ANNOTATIONS } from '../../platform/objects/names.ts';
import type { AppObject } from '../../platform/observe/kinds.ts';
import { deployApp } from '../deploy.ts';
import { changeApp } from '../app-access.ts';
import { hasDatabaseVolumes } from '../deploy/new-database.ts';
import type { ClusterApp } from '../connection.ts';
import { ORIGINAL_ANNOTATION } from '../deploy/as-copy.ts';
import { loadClusterFile } from '../deploy/cluster-file.ts';
import { uploadFiles } from '../deploy/upload-files.ts';
import { otherOwner } from '../down-blocker.ts';
import { clusterSecrets } from '../secrets.ts';
import { lacksOfCopy } from './copy-needs.ts';
import { holdToDeployWith, lacksDatabase } from './starting-point.ts';

/** An App that Helm or a GitOps tool manages keeps its spec. */
export async function desiredApp(live: AppObject | undefined, target: Target): Promise<App> {
  return isManagedElsewhere(live) ? appFromData(live?.spec) : (await loadClusterFile(target)).app;
}

function isManagedElsewhere(live: AppObject | undefined): boolean {
  return live !== undefined && otherOwner(live.metadata) !== undefined;
}

export interface Destination {
  readonly cluster: ClusterApp;
  readonly app: App;
  readonly live: AppObject | undefined;
  /** The namespace of the installation whose backup this is. */
  readonly original: string;
  /** The archive of which the App is a staging copy. */
  readonly copyOf: string | undefined;
  /** The keys that are at hand for that archive. */
  readonly identities: readonly string[];
}

/**
 * Makes sure that there is a backup pod which can read the archive.
 * @returns what is left to do once the data is restored
 */
export async function deployForRestore(
  destination: Destination,
  request: RebuildRequest,
  given: Target,
): Promise<() => Promise<void>> {
  const { cluster, app, live, original, copyOf, identities } = destination;
  const { registry, copyLogin, from } = request;
  const { ref } = cluster;
  const target = { ...given, namespace: ref.namespace };
  const hold = holdToDeployWith(live, await hasDatabaseVolumes(cluster));
  const deployment = isManagedElsewhere(live)
    ? undefined
    : { registry, copyLogin, createNamespace: live === undefined, restore: { hold, original } };
  if (copyOf !== undefined) {
    requireCopy(destination, hold);
    const lacks = await lacksOfCopy(destination, request, deployment, target);
    refuseLacks([...lacks, from === undefined ? lackOfKey(app, identities) : undefined]);
  }
  await requireCredentials(destination, target);
  const deploy = async (): Promise<void> => {
    if (deployment === undefined)
      return target.notify(`Another tool manages ${ref.name}, so its spec stays as it is.`);
    await deployApp(target, deployment);
  };
  if (hold === undefined && copyOf === undefined && live?.spec.backup !== undefined) return deploy;
  if (live !== undefined && hold !== undefined) await annotate(cluster, ANNOTATIONS.hold, hold);
  await deploy();
  if (copyOf !== undefined) {
    // These are patches, because the next deploy would remove what has been applied.
    await annotate(cluster, ANNOTATIONS.copyOf, copyOf);
    await annotate(cluster, ORIGINAL_ANNOTATION, original);
    await copyMigrations(destination);
  }
  return () => Promise.resolve();
}

export async function annotate({ client, ref }: ClusterApp, name: string, value: string): Promise<void> {
  await changeApp(client, ref, ({ metadata }) =>
    metadata.annotations?.[name] === value ? undefined : { annotations: { [name]: value } },
  );
}

/** `deploy` does not upload a ConfigMap that the file names, and no instance of the copy would start without it. */
async function copyMigrations({ cluster: { client, ref }, app, original }: Destination): Promise<void> {
  for (const name of migratedDatabases(app).flatMap(({ migrations }) => migrations.configMap ?? [])) {
    const found = await client.get(RESOURCE_TYPES.ConfigMap, { namespace: original, name });
    if (found) await uploadFiles(client, { ...found, metadata: { namespace: ref.namespace, name } });
  }
}

function requireCopy({ cluster: { ref }, live, copyOf }: Destination, hold: string | undefined): void {
  const isNew = hold === NOT_RESTORED_YET && (live === undefined || lacksDatabase(live));
  if (isNew || live?.metadata.annotations?.[ANNOTATIONS.copyOf] === copyOf) return;
  throw new UserError(
    `${ref.name} in ${ref.namespace} is not a staging copy of this backup. Choose another namespace for --into`,
  );
}

/** The backup pod does not start without them, and only it can read the other secrets. */
export async function requireCredentials(
  { cluster: { client, ref }, app }: Pick<Destination, 'cluster' | 'app'>,
  target: Target,
): Promise<void> {
  if (await keepCredentials(clusterSecrets({ client, namespace: ref.namespace }), app, target)) return;
  throw new UserError(
    [
      `the namespace ${ref.namespace} lacks the store's credentials, so nothing was changed. Export ${credentialKeys(app.backup?.to).join(' and ')} in this shell, or set them:`,
      ...credentialKeys(app.backup?.to).map(
        (key) => `  holdfast secret set ${app.backup?.secret} ${key}${targetFlags(target)}`,
      ),
    ].join('\n'),
  );
}
