/** An application on a cluster as its backup pod sees it. */
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClaimStore, Installation, UserSecrets } from '@holdfast/backup';
import type { BackupSettings } from '@holdfast/backup/options';
import { textIn, type Environment } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import { KubeClient, RESOURCE_TYPES } from '@holdfast/kube';
import { inClusterConnection } from '@holdfast/kube/config';
import { replaceAll } from '@holdfast/ledger/checkpoints';
import { groupCertificate } from '@holdfast/mariadb-ha/accounts';
import { remoteServer, type BackupServer } from '@holdfast/mariadb-ha/backup';
import { clusterCheckpoints } from '../ledger-checkpoints.ts';
import {
  AGENT_CERTIFICATE,
  BACKUP_FOLDERS,
  FORMER_KEYS,
  SERVERS_VARIABLE,
  WRITER_VARIABLE,
} from '../objects/backup-objects.ts';
import { namesOf, PORTS } from '../objects/names.ts';
import type { ConfigMap } from '../observe/kinds.ts';
import { stateEntryText } from '../state/state-encoding.ts';
import { PodReports } from './pod-reports.ts';
import { PodVolumes } from './pod-volumes.ts';

const CLAIM_KEY = 'claim.json';
const PROMOTION_KEY = 'promotion.json';

export async function podClient(env: Environment): Promise<KubeClient> {
  return new KubeClient(await inClusterConnection(env), {
    userAgent: 'holdfast-backup',
    manager: 'holdfast-backup',
  });
}

export interface PodInstallation extends Installation {
  /** Writes a report into the ConfigMap that the controller watches. */
  readonly report: (text: string) => Promise<void>;
}

export function podInstallation(
  settings: BackupSettings,
  env: Environment,
  client: KubeClient,
): PodInstallation {
  const mounted = (name: string): string => join(BACKUP_FOLDERS.mounts, name);
  const { database, ledger } = namesOf(settings.app);
  const certificate = (): Promise<string | undefined> => groupCertificate(mounted('certificate'));
  const servers: BackupServer[] = textIn(env, SERVERS_VARIABLE)
    .split(' ')
    .map((id) => remoteServer({ id, host: `${id}.${database}`, agentPort: PORTS.state }, certificate));
  const reports = new PodReports(client, { settings, env, servers: () => Promise.resolve(servers) });
  const formerSeeds = async (): Promise<string[]> =>
    (await readIfThere(mounted(`backup/${FORMER_KEYS}`)))?.split('\n').filter(Boolean) ?? [];
  return {
    report: (text) => reports.report(text),
    formerSeeds,
    settings,
    env,
    scratch: join(BACKUP_FOLDERS.scratch, 'restores'),
    socket: join(BACKUP_FOLDERS.scratch, 'backup.sock'),
    isLocal: false,
    volumes: new PodVolumes(client, settings, () => groupCertificate(mounted(AGENT_CERTIFICATE))),
    writer: () => Promise.resolve(textIn(env, WRITER_VARIABLE)),
    // Pods move between nodes all the time, so the claim names no host.
    claim: { ...storedText(client, settings.app, CLAIM_KEY), host: () => Promise.resolve(undefined) },
    promotion: {
      ...storedText(client, settings.app, PROMOTION_KEY),
      setCheckpoints: (notes) =>
        replaceAll(clusterCheckpoints(client, { namespace: client.namespace, name: ledger }), notes),
    },
    seed: () => readIfThere(mounted('backup/key')),
    // The pod does not start without its volume.
    withLocation: (open) => open(),
    servers: () => Promise.resolve(servers),
    migratorUrl: () => Promise.resolve(textIn(env, 'DATABASE_URL')),
    async readState() {
      const active = await readIfThere(mounted('releases/inForce'));
      const time = await reports.migrated();
      return {
        formerKeys: await formerSeeds(),
        secrets: await userSecrets(),
        migrated: time === undefined ? undefined : { time },
        generated: await filesIn(mounted('generated')),
        ledgerKey: await readIfThere(mounted('ledger/key')),
        checkpoints: await checkpointsOf(client, settings, mounted('checkpoints')),
        file: active && stateEntryText(active),
      };
    },
  };
}

async function checkpointsOf(
  client: KubeClient,
  { app, site }: BackupSettings,
  mount: string,
): Promise<Record<string, string>> {
  const selector = { namespace: client.namespace, fieldSelector: `metadata.name=${namesOf(app).ledger}` };
  const found =
    site && (await client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, selector).catch(() => undefined));
  return found?.items[0]?.data ?? filesIn(mount);
}

/** The kubelet's own entries in a mount begin with two dots. */
async function filesIn(folder: string, encoding: BufferEncoding = 'utf8'): Promise<Record<string, string>> {
  const names = (await readdir(folder)).filter((name) => !name.startsWith('..')).toSorted();
  return Object.fromEntries(
    await Promise.all(
      names.map(async (name) => [name, await readFile(join(folder, name), encoding)] as const),
    ),
  );
}

async function userSecrets(): Promise<UserSecrets> {
  const { secrets } = BACKUP_FOLDERS;
  const names = existsSync(secrets) ? (await readdir(secrets)).toSorted() : [];
  return Object.fromEntries(
    await Promise.all(
      names.map(async (name) => [name, await filesIn(join(secrets, name), 'base64')] as const),
    ),
  );
}

/** Keeps a text in the backup's ConfigMap, which outlives the pod, and which a clone of the whole cluster has only as it was. */
function storedText(client: KubeClient, app: string, key: string): Pick<ClaimStore, 'read' | 'write'> {
  const ref = { namespace: client.namespace, name: namesOf(app).backup };
  return {
    // The controller can grant only permissions that it has, and it gets no single objects.
    async read() {
      const selector = { namespace: ref.namespace, fieldSelector: `metadata.name=${ref.name}` };
      return (await client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, selector)).items[0]?.data?.[key];
    },
    write: async (text) => {
      await client.mergePatch(RESOURCE_TYPES.ConfigMap, ref, { data: { [key]: text } });
    },
  };
}
