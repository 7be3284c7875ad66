/** The backup process, on a machine or in a pod, and the commands that run beside it in the pod. */
import { dirname } from 'node:path';
import type { Installation } from '@holdfast/backup';
import { SETTINGS_VARIABLE, type BackupSettings } from '@holdfast/backup/options';
import { runBackupProcess } from '@holdfast/backup/process';
import { createLogger, textIn, type DaemonContext } from '@holdfast/base';
import { replaceFile } from '@holdfast/base/files';
import { LIVE_PORT } from '@holdfast/kubernetes/daemons';

interface Place extends Disposable {
  readonly installation: Installation;
  readonly report: (text: string) => Promise<void>;
}

/** Runs until it is signalled. */
export async function backupServe(context: DaemonContext): Promise<number> {
  const log = createLogger(context)();
  using place = await placeOf(context);
  const { installation, report } = place;
  // The controller of a machine probes the process itself.
  const livePort = isInPod(context.env) ? LIVE_PORT : undefined;
  await runBackupProcess(installation, { report, livePort, log }, context);
  return 0;
}

function isInPod(env: DaemonContext['env']): boolean {
  return env['KUBERNETES_SERVICE_HOST'] !== undefined;
}

async function placeOf({ env, cwd }: DaemonContext): Promise<Place> {
  const settings = JSON.parse(textIn(env, SETTINGS_VARIABLE)) as BackupSettings;
  if (isInPod(env)) {
    const { podClient, podInstallation } = await import('../lazy/pod-backup.ts');
    const client = await podClient(env);
    const installation = podInstallation(settings, env, client);
    return { installation, report: installation.report, [Symbol.dispose]: () => client.close() };
  }
  const { backupFiles, machineInstallation, stateFolder } = await import('../lazy/machine-backup.ts');
  const state = stateFolder(dirname(cwd));
  const installation = machineInstallation(state, settings, env);
  const report = (text: string): Promise<void> => replaceFile(backupFiles(state).report, text);
  return { installation, report, [Symbol.dispose]: installation[Symbol.dispose] };
}

/** Runs one operation in the backup pod, for a command on the other end of stdin and stdout. */
export async function backupOperation(context: DaemonContext): Promise<number> {
  const { serveOperation } = await import('../lazy/backup-operations.ts');
  using place = await placeOf(context);
  await serveOperation(place.installation, context.interrupted);
  return 0;
}
