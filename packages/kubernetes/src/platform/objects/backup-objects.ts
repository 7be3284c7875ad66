/** The objects of an application's backups: one pod that follows the database, and a volume if the archive is a folder. Pure. */
import { posix } from 'node:path';
import type { PodSpec, Volume } from 'kubernetes-types/core/v1.js';
import { credentialKeys, isBucket, SETTINGS_VARIABLE, type BackupSettings } from '@holdfast/backup/options';
import { NOT_RESTORED_YET, stagingCopyOf } from '@holdfast/backup/status';
import { defined } from '@holdfast/base';
import { backupSettings } from '@holdfast/engine/platform';
import { GROUP_CERTIFICATE } from '@holdfast/mariadb-ha/accounts';
import { neededSecrets, type App, type Backup } from '@holdfast/spec';
import type { Secret } from '../observe/kinds.ts';
import { agentCertificateName } from '../volumes/agent-protocol.ts';
import {
  binarySize,
  HOLDFAST_USER,
  imagesOf,
  jsonVariable,
  NOT_CONSOLIDATED,
  OWN_SECURITY,
  resources,
  type Images,
} from './container-settings.ts';
import {
  digest,
  manifest,
  serviceAccountObjects,
  type DesiredObject,
  type Manifest,
  type ManifestMeta,
} from './manifest.ts';
import { ANNOTATIONS, databaseServers, labelsOf, namesOf, SECRET_LABEL, selectorOf } from './names.ts';
import { podMetadata, podSpec } from './pod.ts';
import { databaseUrl } from './service-environment.ts';
import { MIGRATOR_KEY } from './url-keys.ts';
import { LIVE_PORT, ownLiveness } from './own-probes.ts';

export type Provisioning = 'near the pod' | 'anywhere' | 'never';

export interface BackupInput {
  readonly app: App;
  readonly images: Images;
  readonly namespace: string;
  readonly owner: ManifestMeta['owner'];
  readonly secret: (name: string) => Secret | undefined;
  readonly certificate: () => string;
  /** Where the cluster creates volumes of a class. Without a cluster, that is assumed to be near the pod. */
  readonly provisions?: (storageClass: string | undefined) => Provisioning;
  readonly restore?: { readonly hold: string | undefined; readonly copyOf: string | undefined };
}

/** The pod's folders. Below `mounts`, each Secret and ConfigMap has its own. */
export const BACKUP_FOLDERS = {
  archive: '/var/lib/holdfast-backup',
  mounts: '/var/run/holdfast-backup',
  /** It has a folder for each of the user's Secrets. */
  secrets: '/var/run/holdfast-secrets',
  scratch: '/tmp',
} as const;
/** The mount with the volume agents' certificate. */
export const AGENT_CERTIFICATE = 'agent-certificate';
export const WRITER_VARIABLE = 'HOLDFAST_BACKUP_WRITER';
/** The names of the database's pods, separated by spaces. */
export const SERVERS_VARIABLE = 'HOLDFAST_BACKUP_SERVERS';
/** The key of the report in the ConfigMap. */
export const REPORT_KEY = 'report.json';
/** The key under which the pod reports whether the archive has a backup. */
export const FINDING_KEY = 'finding.json';
/** The key under which the controller notes when `migrations.run` last ended, in ms since the epoch. */
export const MIGRATED_KEY = 'migrated';
/** The key under which it notes when the services' generated Secret was found missing. A restore removes it. */
export const SECRETS_LOST_KEY = 'secrets-lost';
/** The key of the seeds of earlier backup keys in the Secret, one on each line. A restore writes it. */
export const FORMER_KEYS = 'former';

/** Azure gives the identity of a service account only to pods with this label. */
const AZURE_IDENTITY = 'azure.workload.identity/use';
const AZURE_CLIENT = 'azure.workload.identity/client-id';

const GRACE_SECONDS = 15;
const MEBIBYTE = 1024 ** 2;

/** A folder is below the root of the volume, wherever its path would lead on a machine. */
export function locationInPod(location: string): string {
  return isBucket(location)
    ? location.replace(/\/$/, '')
    : posix.resolve(BACKUP_FOLDERS.archive, `.${posix.resolve('/', location)}`);
}

/** Returns no objects for an application without backups. */
export function backupObjects(input: BackupInput): DesiredObject[] {
  const { app, namespace, owner } = input;
  const { backup, database } = app;
  const settings = backupSettings(app);
  if (
    backup === undefined ||
    settings === undefined ||
    database === undefined ||
    database.topology === 'external'
  )
    return [];
  const name = namesOf(app.name).backup;
  const kept = { namespace, labels: labelsOf(app.name, 'backup') };
  const about: ManifestMeta = { ...kept, ...defined({ owner }) };
  // A planned promotion reads the ledger's checkpoints sooner than a mount shows them, and sets them at the new site.
  const resourceNames = backup.site === undefined ? [name] : [name, namesOf(app.name).ledger];
  const rules = [{ apiGroups: [''], resources: ['configmaps'], resourceNames, verbs: ['patch', 'list'] }];
  const annotations = backup.serviceAccountAnnotations;
  const objects = [
    // The pod writes its report here, its claim to the archive, and its requests for volume agents.
    manifest('v1 ConfigMap', name, about, {}),
    ...agentCertificate(input, about),
    ...serviceAccountObjects(name, { ...about, ...defined({ annotations }) }, rules),
    ...(isBucket(backup.to)
      ? []
      : [volumeClaim(name, kept, backup, 2 * (database.storage + volumeBytes(app)))]),
    manifest('apps/v1 Deployment', name, about, {
      spec: {
        replicas: 1,
        revisionHistoryLimit: 3,
        selector: { matchLabels: selectorOf(app.name, 'backup') },
        strategy: { type: 'Recreate' },
        template: {
          metadata: podMetadata(app.placement, {
            labels: { ...about.labels, ...(annotations?.[AZURE_CLIENT] && { [AZURE_IDENTITY]: 'true' }) },
            annotations: { [ANNOTATIONS.template]: revision(input), ...NOT_CONSOLIDATED },
          }),
          spec: pod(input, backup, settings),
        },
      },
    }),
  ];
  return objects.map((object) => ({ phase: 'database', part: 'backup', manifest: object }));
}

/** An agent runs as the service's user among the service's files, so it must not hold the certificate that opens the database. */
function agentCertificate({ app, secret, certificate }: BackupInput, about: ManifestMeta): Manifest[] {
  if (app.volumes === undefined) return [];
  const name = agentCertificateName(app.name);
  const value = secret(name)?.data?.[GROUP_CERTIFICATE] ?? Buffer.from(certificate()).toString('base64');
  return [manifest('v1 Secret', name, about, { type: 'Opaque', data: { [GROUP_CERTIFICATE]: value } })];
}

function volumeBytes({ volumes = [], services }: App): number {
  const copies = ({ perInstance, services: [user] }: NonNullable<App['volumes']>[number]): number =>
    perInstance ? (services.find(({ name }) => name === user)?.instances.min ?? 1) : 1;
  return volumes.reduce((sum, volume) => sum + (volume.backup ? volume.size * copies(volume) : 0), 0);
}

/** It outlives the App, even with `deleteData`. */
function volumeClaim(name: string, about: ManifestMeta, backup: Backup, usualSize: number): Manifest {
  const { storage = usualSize, storageClass: storageClassName } = backup;
  return manifest('v1 PersistentVolumeClaim', name, about, {
    spec: {
      accessModes: ['ReadWriteOnce'],
      ...defined({ storageClassName }),
      resources: { requests: { storage: binarySize(storage) } },
    },
  });
}

/** The pod and its agents read these once, so a change has to replace it. */
function revision({ app, secret }: BackupInput): string {
  const { backup, urls } = namesOf(app.name);
  const credentials = app.backup?.secret === undefined ? undefined : secret(app.backup.secret)?.data;
  const ofAgents = app.volumes === undefined ? [] : [secret(agentCertificateName(app.name))?.data];
  return digest([
    secret(backup)?.data?.['key'],
    secret(urls)?.data?.[MIGRATOR_KEY],
    credentials,
    ...ofAgents,
  ]);
}

/** An App that waits for its restore would otherwise archive its empty database, which could then be restored. */
function pauseOf({ to }: Backup, restore: BackupInput['restore']): string | undefined {
  if (restore?.copyOf === locationInPod(to)) return stagingCopyOf(to);
  return restore?.hold === NOT_RESTORED_YET ? NOT_RESTORED_YET : undefined;
}

/**
 * The pod mounts only the Secrets that the file refers to and that `secret set` has written, and has no permission to read any
 * other. A paused pod gets none, so that a restore which sets them does not restart it.
 */
function backedUpSecrets({ app, secret, restore }: BackupInput, backup: Backup): string[] {
  if (backup.userSecrets === false || pauseOf(backup, restore) !== undefined) return [];
  const used = neededSecrets(app).filter(({ usedBy }) => usedBy !== 'backup.secret');
  return [...new Set(used.map((one) => one.secret))]
    .filter((name) => secret(name)?.metadata.labels?.[SECRET_LABEL] !== undefined)
    .toSorted();
}

/**
 * A restore needs room for a whole database, which a node may not have: GKE Autopilot evicts a pod that writes more than 1 GiB there.
 * The claim is deleted with the pod.
 */
function scratchVolume(
  { app: { name, database }, provisions = () => 'near the pod' }: BackupInput,
  { scratch, to }: Backup,
): Omit<Volume, 'name'> {
  if (scratch === 'node' || database === undefined || database.topology === 'external')
    return { emptyDir: {} };
  const { storage, storageClass: storageClassName } = database;
  // A disk that is created anywhere might not be in the zone of the archive's own disk.
  const usable = isBucket(to) ? ['near the pod', 'anywhere'] : ['near the pod'];
  if (scratch === undefined && !usable.includes(provisions(storageClassName))) return { emptyDir: {} };
  const requests = { storage: binarySize(storage) };
  const spec = { accessModes: ['ReadWriteOnce'], ...defined({ storageClassName }), resources: { requests } };
  // With these labels the controller sees the claim, and grows it along with the database's.
  const metadata = database.maxStorage === undefined ? undefined : { labels: labelsOf(name, 'backup') };
  return { ephemeral: { volumeClaimTemplate: { ...defined({ metadata }), spec } } };
}

function pod(input: BackupInput, backup: Backup, settings: BackupSettings): PodSpec {
  const { app, images, secret, restore } = input;
  const ofUser = backedUpSecrets(input, backup).map((secretName, index) => ({
    name: `secret-${index}`,
    secret: { secretName, defaultMode: 0o440, optional: true },
  }));
  const names = namesOf(app.name);
  const mounted: Volume[] = [
    ...(['backup', 'certificate', 'generated', 'ledger'] as const).map((name) => ({
      name,
      secret: {
        secretName: names[name],
        defaultMode: 0o440,
        optional: name === 'generated' || name === 'ledger',
      },
    })),
    ...(app.volumes === undefined
      ? []
      : [
          {
            name: AGENT_CERTIFICATE,
            secret: { secretName: agentCertificateName(app.name), defaultMode: 0o440 },
          },
        ]),
    { name: 'checkpoints', configMap: { name: names.ledger, optional: true } },
    { name: 'releases', configMap: { name: names.memory, optional: true } },
  ];
  const hasVolume = !isBucket(backup.to);
  const { secret: credentials } = backup;
  return podSpec(app, {
    serviceAccountName: names.backup,
    terminationGracePeriodSeconds: GRACE_SECONDS,
    volumeOwner: { fsGroup: HOLDFAST_USER, fsGroupChangePolicy: 'OnRootMismatch' },
    containers: [
      {
        name: 'backup',
        // Restores need the MariaDB that the servers have.
        image: imagesOf(app, images).database,
        imagePullPolicy: images.pullPolicy,
        args: ['backup', 'serve'],
        env: [
          jsonVariable(
            SETTINGS_VARIABLE,
            JSON.stringify({ ...settings, to: locationInPod(settings.to), pause: pauseOf(backup, restore) }),
          ),
          // A Secret gets a new UID when it is copied, and keeps it when the App is reinstalled.
          { name: WRITER_VARIABLE, value: secret(names.backup)?.metadata.uid ?? 'unknown' },
          {
            name: SERVERS_VARIABLE,
            value: databaseServers(app)
              .map(({ pod }) => pod)
              .join(' '),
          },
          { name: 'NODE_OPTIONS', value: '--max-semi-space-size=2' },
          databaseUrl(app),
          ...credentialKeys(backup.to).flatMap((key) =>
            credentials === undefined
              ? []
              : [{ name: key, valueFrom: { secretKeyRef: { name: credentials, key } } }],
          ),
        ],
        livenessProbe: ownLiveness(LIVE_PORT),
        // There is no memory limit, because a restore runs a MariaDB in this pod.
        resources: resources(undefined, { cpu: 50, memory: 160 * MEBIBYTE }),
        volumeMounts: [
          ...mounted.map(({ name }) => ({
            name,
            mountPath: `${BACKUP_FOLDERS.mounts}/${name}`,
            readOnly: true,
          })),
          ...ofUser.map(({ name, secret: { secretName } }) => ({
            name,
            mountPath: `${BACKUP_FOLDERS.secrets}/${secretName}`,
            readOnly: true,
          })),
          ...(hasVolume ? [{ name: 'archive', mountPath: BACKUP_FOLDERS.archive }] : []),
          { name: 'scratch', mountPath: BACKUP_FOLDERS.scratch },
        ],
        securityContext: OWN_SECURITY,
      },
    ],
    volumes: [
      ...mounted,
      ...ofUser,
      ...(hasVolume ? [{ name: 'archive', persistentVolumeClaim: { claimName: names.backup } }] : []),
      { name: 'scratch', ...scratchVolume(input, backup) },
    ],
  });
}
