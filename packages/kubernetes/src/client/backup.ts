/** Reaches the backups of an application on a cluster, by running each operation in its backup pod. */
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { OperationCalls, ResultOf } from '@holdfast/backup';
import { OperationError } from '@holdfast/base';
import { client as callClient, type Transport } from '@holdfast/base/calls';
import type { Target } from '@holdfast/client';
import { noBackup, stagingCopy, type BackupAccess, type InstalledBackup } from '@holdfast/client/backup';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import { locationInPod } from '../platform/objects/backup-objects.ts';
import { ANNOTATIONS, namesOf } from '../platform/objects/names.ts';
import { type Pod, type Secret } from '../platform/observe/kinds.ts';
import { exportMark, isKeyExported } from '../platform/observe/observe-backup.ts';
import { readDefinition } from './read-definition.ts';
import { readyPods } from './app-pods.ts';
import type { ClusterApp } from './connection.ts';
import { requireExec } from './database-access.ts';

export async function clusterBackup(cluster: ClusterApp, target: Target): Promise<InstalledBackup> {
  const { object, app } = await readDefinition(cluster);
  if (app.backup === undefined) throw noBackup();
  if (object.metadata.annotations?.[ANNOTATIONS.copyOf] === locationInPod(app.backup.to))
    throw stagingCopy(app.backup.to);
  return { ...inBackupPod(app, cluster, target), noteKeyExported: () => noteKeyExported(cluster) };
}

/** The note is on the key's Secret, because both outlive the App. */
export async function noteKeyExported({ client, ref }: ClusterApp): Promise<void> {
  const own = { ...ref, name: namesOf(ref.name).backup };
  const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, own);
  if (secret === undefined || isKeyExported(secret)) return;
  const annotations = { [ANNOTATIONS.keyExported]: exportMark(secret) };
  await client.mergePatch(RESOURCE_TYPES.Secret, own, { metadata: { annotations } });
}

export function inBackupPod(app: App, cluster: ClusterApp, target: Target): BackupAccess {
  const calls = callClient<OperationCalls>(overExec(cluster, target));
  const warn = (warning: string): void => target.notify(`warning: ${warning}`);
  return {
    app,
    run: async (name, request, progress = () => undefined) =>
      (await calls[name](request, progress, warn)) as ResultOf<typeof name>,
  };
}

/** The request goes through stdin, because it may have keys, and a command's arguments end up in the audit log. */
function overExec(cluster: ClusterApp, { interrupted }: Target): Transport {
  return async function* (request, signal) {
    const { metadata: pod } = await backupPod(cluster);
    const stdin = new PassThrough();
    const stdout = new PassThrough();
    const stderr = new PassThrough();
    const errors = text(stderr);
    // No operation takes a stream, and stdin stays open because its end interrupts the operation.
    stdin.write(request);
    const command = { pod, container: 'backup', command: ['holdfast', 'backup', 'operation'] };
    const exited = cluster.client
      .exec(command, { stdin, stdout, stderr, signal: AbortSignal.any([signal, interrupted]) })
      .finally(() => [stdout, stderr].map((stream) => stream.end()));
    exited.catch(() => undefined);
    yield* stdout;
    // The client ignores these errors once it has a result.
    await exited.catch(requireExec);
    const said = (await errors).trim();
    throw new OperationError(
      interrupted.aborted
        ? 'it was interrupted'
        : `the connection to ${pod.name} was lost${said === '' ? '' : `: ${said}`}`,
    );
  };
}

export async function backupPod(cluster: ClusterApp): Promise<Pod> {
  const [pod] = await readyPods(cluster.client, cluster.ref, 'backup');
  if (pod !== undefined) return pod;
  throw new OperationError(
    `the backup pod of ${cluster.ref.name} is not running. See: holdfast status --context NAME`,
  );
}
