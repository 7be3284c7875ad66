/**
 * Restores a whole installation on a cluster. A missing App is deployed with a hold, which keeps the services from starting on the
 * empty database. Its backup pod then reads the archive, and the data is swapped in as in any other restore. The hold ends last, so
 * a restore that was killed is resumed by running it again.
 */
import type { ApplicationState } from '@holdfast/backup';
import { isBucket } from '@holdfast/backup/options';
import { NOT_RESTORED_YET } from '@holdfast/backup/status';
import { defined, UserError } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import { targetFlags, type Target } from '@holdfast/client';
import {
  isKeyAtHand,
  noBackup,
  setMissingSecrets,
  type BackupAccess,
  type Rebuild,
  type RebuildRequest,
  type ShowProgress,
} from '@holdfast/client/backup';
import { acceptData, switchPrimary } from '@holdfast/client/database';
import { holdReason } from '@holdfast/mariadb/tables';
import { requireSharedStore, type App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { locationInPod } from '../../platform/objects/backup-objects.ts';
import { ANNOTATIONS, namesOf } from '../../platform/objects/names.ts';
import type { AppObject } from '../../platform/observe/kinds.ts';
import { changeApp, findApp, readApp } from '../app-access.ts';
import { clusterBackup, inBackupPod, noteKeyExported } from '../backup.ts';
import { findClusterApp, type ClusterApp } from '../connection.ts';
import { clusterDatabase } from '../database.ts';
import { connectKubernetes } from '../kubernetes-client.ts';
import { clusterSecrets } from '../secrets.ts';
import { removeCredentials, valuesOfCopy } from './copy-secrets.ts';
import { annotate, deployForRestore, desiredApp, requireCredentials } from './deploy-for-restore.ts';
import { endLossWarning, restartLedger, writeGenerated, writeKey, writeValues } from './own-secrets.ts';
import { untilBackupPod, untilDatabase, untilReleased, type Waiter, untilMounted } from './restore-waits.ts';
import { lacksDatabase, restoreHold } from './starting-point.ts';
import { uploadArchive } from './upload-archive.ts';

interface Source {
  readonly from: string;
  readonly identities: readonly string[];
  readonly isReadOnly: boolean;
}

interface Prepared {
  readonly cluster: ClusterApp;
  readonly app: App;
  readonly source: Source;
  /** Applies the file, if that has to wait for the data. */
  readonly finishDeploy: () => Promise<void>;
}

/** Returns undefined if the request is for the database of a running application. */
export async function clusterRebuild(
  target: Target,
  request: RebuildRequest,
  progress: ShowProgress,
): Promise<Rebuild | undefined> {
  const own = await findClusterApp(target);
  const isDeployment = (request.from ?? request.into) !== undefined && request.secrets !== true;
  const prepared = await (isDeployment ? deployed : asItIs)(own, request, target);
  if (prepared === undefined) return undefined;
  const { cluster, app, source } = prepared;
  const { client, ref } = cluster;
  const access =
    request.into === undefined ? await clusterBackup(cluster, target) : inBackupPod(app, cluster, target);
  const restorer = new Restorer(prepared, access, request, { ...target, namespace: ref.namespace });
  await untilBackupPod({ cluster, target, progress }, access);
  if (isDeployment && request.from !== undefined)
    await uploadArchive(request.from, { cluster, target, progress });
  const isEmpty = restoreHold(await readApp(client, ref)) === NOT_RESTORED_YET;
  return {
    app,
    run: access.run.bind(access),
    source,
    secrets: clusterSecrets({ client, namespace: ref.namespace }),
    effect:
      isEmpty || request.secrets === true
        ? undefined
        : `The database and the generated secrets of ${app.name} in ${ref.namespace} are replaced.`,
    restore: (planned, state, show) => restorer.restore(planned, state, show),
    adoptSecrets: (state, show) => restorer.adoptSecrets(state, show),
    restoreSecrets: (state, show) => restorer.restoreSecrets(state, show),
  };
}

export async function appToDeploy(target: Target): Promise<App> {
  const { client, ref } = await findClusterApp(target);
  const app = await desiredApp(await findApp(client, ref), target);
  requireSharedStore(app);
  return app;
}

async function deployed(own: ClusterApp, request: RebuildRequest, target: Target): Promise<Prepared> {
  const { into } = request;
  const original = own.ref.namespace;
  const cluster = { ...own, ref: { ...own.ref, namespace: into ?? original } };
  const live = await findApp(cluster.client, cluster.ref);
  const app = await desiredApp(live, target);
  const given = sourceOf(app, request);
  const source = into === undefined ? given : await sourceOfCopy(given, into, own, target);
  const destination = {
    cluster,
    app,
    live,
    original,
    copyOf: into && source.from,
    identities: source.identities,
  };
  return { cluster, app, source, finishDeploy: await deployForRestore(destination, request, target) };
}

/** Returns undefined for an App whose database can take the restored data while it runs. */
async function asItIs(
  cluster: ClusterApp,
  request: RebuildRequest,
  target: Target,
): Promise<Prepared | undefined> {
  const live = await findApp(cluster.client, cluster.ref);
  if (live === undefined) {
    const { name, namespace } = cluster.ref;
    const flags = targetFlags(target);
    throw new UserError(
      `there is no App "${name}" in the namespace "${namespace}". If its volumes are still there: holdfast deploy${flags}\n` +
        `If they are lost too: holdfast restore --from LOCATION --key FILE${flags}`,
    );
  }
  if (request.secrets !== true && !lacksDatabase(live)) return undefined;
  const app = appFromData(live.spec);
  const source = sourceOf(app, request);
  await requireCredentials({ cluster, app }, target);
  return { cluster, app, source, finishDeploy: () => Promise.resolve() };
}

class Restorer {
  readonly #prepared: Prepared;
  readonly #access: BackupAccess;
  readonly #request: RebuildRequest;
  readonly #target: Target;

  constructor(prepared: Prepared, access: BackupAccess, request: RebuildRequest, target: Target) {
    this.#prepared = prepared;
    this.#access = access;
    this.#request = request;
    this.#target = target;
  }

  async restore(
    ...[planned, state, progress]: Parameters<Rebuild['restore']>
  ): ReturnType<Rebuild['restore']> {
    const { cluster, app, finishDeploy } = this.#prepared;
    const waiter = { cluster, target: this.#target, progress };
    // The key is needed to continue the archive. The other secrets wait for the swap.
    const seed = await this.#writeKey(state);
    await this.#startDatabase(waiter);
    await untilBackupPod(waiter, this.#access, seed);
    const restored = await this.#access.run('restore', planned, progress);
    if (state !== null) await this.#writeSecrets(state);
    if (app.ledger !== undefined) await restartLedger(cluster);
    const { isHeld = planned.holdsMigrations } = restored;
    const hold = isHeld ? holdReason(timeText(planned.plan.time)) : undefined;
    const database = clusterDatabase(cluster, this.#target);
    // A Job that was deleted while no hold stands would run again at once.
    if (isHeld) await database.holdMigrationCommand(hold);
    await database.rerunMigrations();
    if (this.#request.into !== undefined) {
      await changeApp(cluster.client, cluster.ref, withoutBackup);
      await removeCredentials(cluster, app, this.#target);
    }
    await database.holdMigrationCommand(hold);
    await finishDeploy();
    await untilReleased(waiter);
    return restored;
  }

  async restoreSecrets(state: ApplicationState, progress: ShowProgress): Promise<void> {
    const { cluster } = this.#prepared;
    if (await this.#writeSecrets(state)) await restartLedger(cluster);
    // The controller watches the key's Secret but not the user's, so this also makes it read those.
    const seed = await this.#writeKey(state);
    await untilBackupPod({ cluster, target: this.#target, progress }, this.#access, seed);
  }

  async adoptSecrets(state: ApplicationState, progress: ShowProgress): Promise<void> {
    const { cluster, finishDeploy } = this.#prepared;
    await this.#writeSecrets(state);
    const seed = await this.#writeKey(state);
    if (restoreHold(await readApp(cluster.client, cluster.ref)) !== undefined)
      await clusterDatabase(cluster, this.#target).holdMigrationCommand(undefined);
    await finishDeploy();
    await untilMounted({ cluster, target: this.#target, progress }, this.#prepared.app);
    await untilBackupPod({ cluster, target: this.#target, progress }, this.#access, seed);
  }

  /** @returns the seed that the backup pod is about to have */
  async #writeKey(state: ApplicationState | null): Promise<string | undefined> {
    const { cluster, source } = this.#prepared;
    if (state === null || source.isReadOnly) return undefined;
    await writeKey(cluster, state);
    if (isKeyAtHand(state, this.#request.identities)) await noteKeyExported(cluster);
    return state.key;
  }

  /** @returns whether the ledger has another key now */
  async #writeSecrets({ generated, secrets, ledgerKey }: ApplicationState): Promise<boolean> {
    const { cluster, app, source } = this.#prepared;
    const { client, ref } = cluster;
    const names = namesOf(ref.name);
    const isCopy = (await readApp(client, ref)).metadata.annotations?.[ANNOTATIONS.copyOf] === source.from;
    await writeGenerated(cluster, isCopy ? valuesOfCopy(app, generated, this.#request.keep) : generated);
    await endLossWarning(cluster);
    // A staging copy gets neither the user's secrets nor a key with which it could sign for the original.
    if (isCopy) return false;
    await setMissingSecrets(clusterSecrets({ client, namespace: ref.namespace }), secrets);
    return writeValues(cluster, names.ledger, defined({ key: ledgerKey }));
  }

  /**
   * Restored data is swapped into a running primary, so servers that refuse their volumes are made to start on what they have. The
   * hold keeps that out of the archive and away from the services, and the swap keeps it beside the restored data.
   */
  async #startDatabase(waiter: Waiter): Promise<void> {
    const { cluster, target, progress } = waiter;
    const server = await untilDatabase(waiter, true);
    if (server === undefined) return;
    await annotate(cluster, ANNOTATIONS.hold, NOT_RESTORED_YET);
    await untilBackupPod(waiter, this.#access);
    progress(`starting ${server} for the restored data`);
    const client = await connectKubernetes(target);
    if (!(await acceptData(client, server, target))) await switchPrimary(client, server, target);
    await untilDatabase(waiter, false);
  }
}

function sourceOf({ backup }: App, request: RebuildRequest): Source {
  if (backup === undefined) throw noBackup();
  const { from = backup.to, identities, endpoint, region } = request;
  if ((endpoint ?? region) !== undefined)
    throw new UserError(
      'on a cluster the backup pod reads the archive, so set backup.endpoint and backup.region in the file',
    );
  if (!isBucket(from) && isBucket(backup.to))
    throw new UserError(
      `a cluster whose backups go to a bucket cannot read the folder ${from}. Copy its files to ${backup.to}, and restore from there`,
    );
  return {
    from: locationInPod(from),
    identities,
    isReadOnly: locationInPod(from) !== locationInPod(backup.to),
  };
}

async function sourceOfCopy(
  source: Source,
  into: string,
  original: ClusterApp,
  target: Target,
): Promise<Source> {
  if (into === original.ref.namespace)
    throw new UserError("--into needs another namespace than the application's own");
  if (!isBucket(source.from))
    throw new UserError(
      '--into needs a backup in a bucket, because another namespace cannot mount its volume',
    );
  // The original may be gone, and the user may have named a key instead.
  const key = await clusterBackup(original, target)
    .then((access) => access.run('key', {}))
    .catch(() => undefined);
  return {
    ...source,
    identities: [...source.identities, ...(key === undefined ? [] : [key])],
    isReadOnly: true,
  };
}

function withoutBackup({ spec }: AppObject): Pick<AppObject, 'spec'> {
  const { backup: _, ...rest } = spec;
  return { spec: rest };
}
