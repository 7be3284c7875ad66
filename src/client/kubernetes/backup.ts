/** Reaches the backups of an application on a cluster, by running each operation in its backup pod. */
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { App } from '../../app/model.ts';
import { appFromData } from '../../app/parse.ts';
import type { OperationCall, OperationMessage } from '../../backup/operation-protocol.ts';
import type { ResultOf } from '../../backup/operations.ts';
import { OperationError, UserError } from '../../base/errors.ts';
import { RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { locationInPod } from '../../platform/kubernetes/objects/backup-objects.ts';
import { ANNOTATIONS, namesOf } from '../../platform/kubernetes/objects/names.ts';
import { type Pod, type Secret } from '../../platform/kubernetes/observe/kinds.ts';
import { exportMark, isKeyExported } from '../../platform/kubernetes/observe/observe-backup.ts';
import type { Target } from '../app-client.ts';
import {
  noBackup,
  stagingCopy,
  type BackupAccess,
  type InstalledBackup,
  type ShowProgress,
} from '../backup/backup-access.ts';
import { readApp } from './app-access.ts';
import { readyPods } from './app-pods.ts';
import type { ClusterApp } from './connection.ts';
import { requireExec } from './database-access.ts';

export async function clusterBackup(cluster: ClusterApp, target: Target): Promise<InstalledBackup> {
  const { spec, metadata } = await readApp(cluster.client, cluster.ref);
  const app = appFromData(spec);
  if (app.backup === undefined) throw noBackup();
  if (metadata.annotations?.[ANNOTATIONS.copyOf] === locationInPod(app.backup.to))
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
  return {
    app,
    run: async (name, request, progress = () => undefined) =>
      (await runInPod(cluster, { name, request }, progress, target)) as ResultOf<typeof name>,
  };
}

/** The request goes through stdin, because it may have keys, and a command's arguments end up in the audit log. */
async function runInPod(
  cluster: ClusterApp,
  call: OperationCall,
  progress: ShowProgress,
  target: Target,
): Promise<unknown> {
  const { metadata: pod } = await backupPod(cluster);
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
  const [errors, last] = [text(stderr), outcomeOf(stdout, progress, target)];
  stdin.write(`${JSON.stringify(call)}\n`);
  const command = { pod, container: 'backup', command: ['holdfast', 'backup', 'operation'] };
  await cluster.client
    .exec(command, { stdin, stdout, stderr, signal: target.interrupted })
    .catch(requireExec)
    .finally(() => [stdout, stderr].map((stream) => stream.end()));
  const message = await last;
  if (message !== undefined && 'result' in message) return message.result;
  if (message !== undefined && 'error' in message)
    throw new (message.isUserError ? UserError : OperationError)(message.error);
  const said = (await errors).trim();
  throw new OperationError(
    target.interrupted.aborted
      ? 'it was interrupted'
      : `the connection to ${pod.name} was lost${said === '' ? '' : `: ${said}`}`,
  );
}

/** Returns the result or the error. Progress may still follow it, if the operation was quick. */
async function outcomeOf(
  input: PassThrough,
  progress: ShowProgress,
  { notify }: Target,
): Promise<OperationMessage | undefined> {
  let outcome: OperationMessage | undefined;
  for await (const line of createInterface({ input })) {
    // A connection that breaks leaves half a line.
    if (!line.endsWith('}')) continue;
    const message = JSON.parse(line) as OperationMessage;
    if ('progress' in message) progress(message.progress);
    else if ('warning' in message) notify(`warning: ${message.warning}`);
    else outcome = message;
  }
  return outcome;
}

export async function backupPod(cluster: ClusterApp): Promise<Pod> {
  const [pod] = await readyPods(cluster.client, cluster.ref, 'backup');
  if (pod !== undefined) return pod;
  throw new OperationError(
    `the backup pod of ${cluster.ref.name} is not running. See: holdfast status --context NAME`,
  );
}
