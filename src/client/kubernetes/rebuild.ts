/**
 * Restores a whole installation on a cluster. A missing App is deployed with its migrations held, which keeps the services from
 * starting on the empty database. Its backup pod then reads the archive, and the data is swapped in as in any other restore.
 */
import { isBucket } from '../../app/backup-location.ts';
import type { App } from '../../app/model.ts';
import { identityOf } from '../../backup/archive/keys.ts';
import { NOT_RESTORED_YET } from '../../backup/messages.ts';
import { defined } from '../../base/defined.ts';
import { OperationError, UserError } from '../../base/errors.ts';
import { timeText } from '../../base/format.ts';
import { pollUntil } from '../../base/poll.ts';
import { isMap } from '../../base/raw-value.ts';
import { holdReason } from '../../database/migration-hold.ts';
import { RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { clusterCheckpoints } from '../../platform/kubernetes/ledger-checkpoints.ts';
import { locationInPod } from '../../platform/kubernetes/objects/backup-objects.ts';
import { ANNOTATIONS, APP_LABEL, namesOf } from '../../platform/kubernetes/objects/names.ts';
import type { AppObject, Secret } from '../../platform/kubernetes/observe/kinds.ts';
import type { Target } from '../app-client.ts';
import {
  noBackup,
  type BackupAccess,
  type Rebuild,
  type RebuildRequest,
  type ShowProgress,
} from '../backup/backup-access.ts';
import { changeApp, readApp, requireAppType } from './app-access.ts';
import { statusOfApp } from './app-status.ts';
import { clusterBackup, inBackupPod } from './backup.ts';
import { connectCluster, type ClusterApp } from './connection.ts';
import { clusterDatabase } from './database.ts';
import { asDeployed, deployedSpec } from './deploy/as-deployed.ts';
import { appManifest, bundleOf } from './deploy/bundle.ts';
import { loadClusterFile } from './deploy/cluster-file.ts';
import { createNamespace } from './deploy/create-namespace.ts';
import { tieToApp, uploadFiles } from './deploy/upload-files.ts';
import { requireVolumes } from './doctor/volume-checks.ts';

/** How long the database and the backup pod may take to start, in ms. */
const START = { interval: 1_000, timeout: 600_000 };

/** Returns undefined if the request is for the database of a running application. */
export async function clusterRebuild(
  target: Target,
  request: RebuildRequest,
  progress: ShowProgress,
): Promise<Rebuild | undefined> {
  const { from, into } = request;
  if (from === undefined && into === undefined) return undefined;
  const { client, namespace } = await connectCluster(target);
  const file = await loadClusterFile(target);
  const { app } = file;
  const source = await sourceOf(app, request, { client, ref: { namespace, name: app.name } }, target);
  const cluster = { client, ref: { namespace: into ?? namespace, name: app.name } };
  await requireVolumes({ client, namespace: cluster.ref.namespace, app });
  const deployed = await deployedSpec({ client, namespace }, file);
  const completed = deployed === undefined ? file : await asDeployed(file, deployed);
  const isNew = await deployHeld(
    cluster,
    await bundleOf(completed, cluster.ref.namespace),
    into && source.from,
  );
  // This is a patch, because the next deploy would remove what has been applied.
  if (into !== undefined)
    await changeApp(client, cluster.ref, () => ({
      annotations: { [ANNOTATIONS.copyOf]: source.from ?? '' },
    }));
  const access =
    into === undefined ? await clusterBackup(cluster, target) : inBackupPod(app, cluster, target);
  await untilStarted(cluster, access, undefined, { progress, target });
  return {
    ...access,
    source,
    effect: isNew
      ? undefined
      : `The database and the generated secrets of ${app.name} in ${cluster.ref.namespace} are replaced.`,
    async restore({ plan, volumes }, state, show) {
      const names = namesOf(app.name);
      // The key restarts the backup pod, and is needed to continue the archive. The other secrets wait for the swap.
      if (state !== null && !source.isReadOnly) {
        await writeSecret(cluster, names.backup, { key: state.key });
        await untilStarted(cluster, access, identityOf(state.key), { progress: show, target });
      }
      const restored = await access.run(
        'restore',
        { plan, volumes, source, holdsMigrations: app.migrations !== undefined },
        show,
      );
      await writeSecret(cluster, names.generated, state?.generated ?? {});
      // A staging copy gets no key with which it could sign for the original.
      if (into === undefined) await writeSecret(cluster, names.ledger, defined({ key: state?.ledgerKey }));
      if (app.ledger !== undefined) await restartLedger(cluster);
      const database = clusterDatabase(cluster, target);
      await database.rerunMigrations();
      await database.holdMigrationCommand(holdReason(timeText(plan.time)));
      if (into !== undefined) await changeApp(client, cluster.ref, withoutBackup);
      return restored;
    },
  };
}

async function sourceOf(
  { backup }: App,
  request: RebuildRequest,
  original: ClusterApp,
  target: Target,
): Promise<Rebuild['source'] & { isReadOnly: boolean }> {
  if (backup === undefined) throw noBackup();
  const { from = backup.to, into, identities, endpoint, region } = request;
  if ((endpoint ?? region) !== undefined)
    throw new UserError(
      'on a cluster the backup pod reads the archive, so set backup.endpoint and backup.region in the file',
    );
  if (into === undefined)
    return {
      from: locationInPod(from),
      identities,
      isReadOnly: locationInPod(from) !== locationInPod(backup.to),
    };
  if (into === original.ref.namespace)
    throw new UserError("--into needs another namespace than the application's own");
  if (!isBucket(from))
    throw new UserError('--into needs a backup in S3, because another namespace cannot mount its volume');
  // The original may be gone, and the user may have named a key instead.
  const key = await clusterBackup(original, target)
    .then((access) => access.run('key', {}))
    .catch(() => undefined);
  return {
    from: locationInPod(from),
    identities: [...identities, ...(key === undefined ? [] : [key])],
    isReadOnly: true,
  };
}

/**
 * @param copyOf the archive of which the App is a staging copy
 * @returns whether the App has never had data of its own
 */
async function deployHeld(
  { client, ref }: ClusterApp,
  bundle: Awaited<ReturnType<typeof bundleOf>>,
  copyOf: string | undefined,
): Promise<boolean> {
  const live = await client.get<AppObject>(RESOURCE_TYPES.App, ref).catch(requireAppType);
  if (live !== undefined) {
    const { [ANNOTATIONS.hold]: hold, [ANNOTATIONS.copyOf]: original } = live.metadata.annotations ?? {};
    if (copyOf === undefined || copyOf === original || hold === NOT_RESTORED_YET)
      return hold === NOT_RESTORED_YET;
    throw new UserError(
      `${ref.name} in ${ref.namespace} is not a staging copy of this backup. Choose another namespace for --into`,
    );
  }
  await createNamespace({ client, namespace: ref.namespace });
  const { files } = bundle;
  for (const upload of files) await uploadFiles(client, upload);
  const object = await client.apply<AppObject>({
    ...appManifest(bundle),
    spec: bundle.spec,
    metadata: {
      ...ref,
      annotations: { [ANNOTATIONS.hold]: NOT_RESTORED_YET },
    },
  });
  for (const upload of files) await tieToApp(client, upload, object);
  return true;
}

/** @param key the identity that the backup pod must have */
async function untilStarted(
  { client, ref }: ClusterApp,
  access: BackupAccess,
  key: string | undefined,
  { progress, target }: { readonly progress: ShowProgress; readonly target: Target },
): Promise<void> {
  let waitsFor = '';
  const isStarted = async (): Promise<boolean> => {
    const { database, backup } = statusOfApp(await readApp(client, ref));
    waitsFor =
      database.state === 'ready'
        ? `the backup pod: ${backup?.problem ?? 'starting'}`
        : `the database: ${database.problem ?? 'starting'}`;
    progress(`waiting for ${waitsFor}`);
    const found = database.state === 'ready' ? await access.run('key', {}).catch(unlessStarting) : undefined;
    return found !== undefined && found === (key ?? found);
  };
  if (!(await pollUntil(isStarted, { ...START, signal: target.interrupted })))
    throw new OperationError(`nothing is restored yet; it waits for ${waitsFor}`);
}

function unlessStarting(error: unknown): undefined {
  if (error instanceof UserError) throw error;
  return undefined;
}

/** Only the keys that the Secret has are set. */
async function writeSecret(
  { client, ref }: ClusterApp,
  name: string,
  values: Readonly<Record<string, string>>,
): Promise<void> {
  const present = (await client.get<Secret>(RESOURCE_TYPES.Secret, { ...ref, name }))?.data ?? {};
  const stringData = Object.fromEntries(Object.entries(values).filter(([key]) => key in present));
  if (Object.keys(stringData).length > 0)
    await client.mergePatch(RESOURCE_TYPES.Secret, { ...ref, name }, { stringData });
}

/** Its processes read their key once. Without checkpoints, each log gets a new origin. */
async function restartLedger({ client, ref }: ClusterApp): Promise<void> {
  const { namespace, name } = ref;
  const store = clusterCheckpoints(client, { namespace, name: namesOf(name).ledger });
  const labelSelector = `${APP_LABEL}=${name},app.kubernetes.io/name=ledger`;
  for (const { metadata } of (await client.list(RESOURCE_TYPES.Pod, { namespace, labelSelector })).items)
    await client.remove(RESOURCE_TYPES.Pod, metadata, { gracePeriodSeconds: 1 });
  await store.replace([...(await store.load())].map(([log, before]) => ({ log, before, after: undefined })));
}

function withoutBackup({ spec }: AppObject): { spec: object } {
  const { backup: _, ...rest } = isMap(spec) ? spec : {};
  return { spec: rest };
}
