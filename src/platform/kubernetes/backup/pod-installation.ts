/** An application on a cluster as its backup pod sees it. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Installation } from '../../../backup/installation.ts';
import type { BackupSettings } from '../../../backup/settings.ts';
import { textIn, type Environment } from '../../../base/environment.ts';
import { readIfThere } from '../../../base/files.ts';
import { groupCertificate } from '../../../database/agent/account-files.ts';
import type { BackupServer } from '../../../database/backup/backup-server.ts';
import { remoteServer } from '../../../database/backup/remote-server.ts';
import { inClusterConnection } from '../../../kube/config/connection.ts';
import { KubeClient } from '../../../kube/kube-client.ts';
import { RESOURCE_TYPES } from '../../../kube/kube-object.ts';
import { BACKUP_FOLDERS, REPORT_KEY, SERVERS_VARIABLE, WRITER_VARIABLE } from '../objects/backup-objects.ts';
import { namesOf, PORTS } from '../objects/names.ts';
import { stateEntryText } from '../state/state-encoding.ts';
import { podClaim } from './pod-claim.ts';
import { PodVolumes } from './pod-volumes.ts';

export async function podClient(env: Environment): Promise<KubeClient> {
  return new KubeClient(await inClusterConnection(env), {
    userAgent: 'holdfast-backup',
    manager: 'holdfast-backup',
  });
}

export function podInstallation(
  settings: BackupSettings,
  env: Environment,
  client: KubeClient,
): Installation {
  const mounted = (name: string): string => join(BACKUP_FOLDERS.mounts, name);
  const { database } = namesOf(settings.app);
  const certificate = (): Promise<string | undefined> => groupCertificate(mounted('certificate'));
  const servers: BackupServer[] = textIn(env, SERVERS_VARIABLE)
    .split(' ')
    .map((id) => remoteServer({ id, host: `${id}.${database}`, agentPort: PORTS.state }, certificate));
  return {
    settings,
    env,
    scratch: join(BACKUP_FOLDERS.scratch, 'restores'),
    socket: join(BACKUP_FOLDERS.scratch, 'backup.sock'),
    isLocal: false,
    volumes: new PodVolumes(client, settings, certificate),
    writer: () => Promise.resolve(textIn(env, WRITER_VARIABLE)),
    claim: podClaim(client, settings.app),
    seed: () => readIfThere(mounted('backup/key')),
    // The pod does not start without its volume.
    withLocation: (open) => open(),
    servers: () => Promise.resolve(servers),
    migratorUrl: () => Promise.resolve(textIn(env, 'DATABASE_URL')),
    async readState() {
      const active = await readIfThere(mounted('releases/inForce'));
      return {
        generated: await filesIn(mounted('generated')),
        ledgerKey: await readIfThere(mounted('ledger/key')),
        checkpoints: await filesIn(mounted('checkpoints')),
        file: active && stateEntryText(active),
      };
    },
  };
}

/** The kubelet's own entries in a mount begin with two dots. */
async function filesIn(folder: string): Promise<Record<string, string>> {
  const names = (await readdir(folder)).filter((name) => !name.startsWith('..')).toSorted();
  return Object.fromEntries(
    await Promise.all(names.map(async (name) => [name, await readFile(join(folder, name), 'utf8')] as const)),
  );
}

/** Returns a function that writes a report into the ConfigMap that the controller watches. */
export function podReporter({ app }: BackupSettings, client: KubeClient): (report: string) => Promise<void> {
  const ref = { namespace: client.namespace, name: namesOf(app).backup };
  return async (report) =>
    void (await client.mergePatch(RESOURCE_TYPES.ConfigMap, ref, { data: { [REPORT_KEY]: report } }));
}
