/** The objects of a managed MariaDB: a StatefulSet with a pod and a volume for each server. Pure. */
import type {
  EnvVar,
  PersistentVolumeClaim,
  PodSpec,
  Volume,
  ServicePort,
} from 'kubernetes-types/core/v1.js';
import { SMALL_MALLOC } from '@holdfast/base/processes';
import type { DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import { restartSettings, settingsText } from '@holdfast/mariadb-ha/settings';
import type { App, ManagedDatabase } from '@holdfast/spec';
import { manifest, type ManifestMeta, type Manifest, type DesiredObject } from './manifest.ts';
import {
  MEMBER_SERVICE_PORTS,
  OPAQUE_PORTS,
  memberBudget,
  memberObjects,
  membersOf,
  serverAnnotation,
  type MemberPodSettings,
} from './database-members.ts';
import { labelsOf, namesOf, PORTS, selectorOf } from './names.ts';
import { podMetadata, podSpec } from './pod.ts';
import {
  NOT_CONSOLIDATED,
  binarySize,
  HOLDFAST_USER,
  httpProbe,
  imagesOf,
  jsonVariable,
  OWN_SECURITY,
  resources,
  type Images,
} from './container-settings.ts';
import { ownLiveness } from './own-probes.ts';

export interface DatabaseObjectsInput {
  readonly app: App;
  readonly images: Images;
  readonly namespace: string;
  readonly owner: ManifestMeta['owner'];
  /** Whether the data is deleted with the App. */
  readonly deleteData: boolean;
  /** The lease, which holds the current roles of several servers. */
  readonly lease?: DatabaseLease | undefined;
}

/** How long mariadbd may take to flush at shutdown, and to recover at startup, in seconds. */
const SHUTDOWN_SECONDS = 90;
const RECOVERY_SECONDS = 600;
/**
 * After this many seconds on an unreachable node, the pod is marked for deletion. It is only replaced once it is
 * certainly gone.
 */
const DEAD_NODE_SECONDS = 30;
const MEBIBYTE = 1024 ** 2;
/** The memory that mariadbd and the agent need in addition to the buffer pool, in bytes. */
const OVERHEAD_BYTES = 192 * MEBIBYTE;
/** The folder in which the agent finds one password file for each account. */
const ACCOUNTS_FOLDER = '/var/run/holdfast-accounts';
/** The conventional annotations for Prometheus scraping. */
const METRICS = {
  'prometheus.io/scrape': 'true',
  'prometheus.io/port': String(PORTS.state),
  'prometheus.io/path': '/metrics',
};
const DATA_FOLDER = '/var/lib/holdfast';
const RECORD_FOLDER = '/var/run/holdfast-record';
/** The key in the data record's ConfigMap. */
export const RECORD_KEY = 'record.json';

/** Returns no objects unless Holdfast manages the database. */
export function databaseObjects(input: DatabaseObjectsInput): DesiredObject[] {
  const { app, namespace, owner } = input;
  if (app.database === undefined || app.database.topology === 'external') return [];
  const about: ManifestMeta = {
    namespace,
    labels: labelsOf(app.name, 'database'),
    ...(owner === undefined ? {} : { owner }),
  };
  const members = membersOf(app);
  return [
    headlessService(app.name, about, members === undefined ? [] : MEMBER_SERVICE_PORTS),
    agentsService(app.name, about),
    statefulSet(input, app.database, { about, members }),
    ...(members === undefined
      ? []
      : [...memberObjects(app, about, input.deleteData), memberBudget(app, about, input.lease)]),
  ].map((object) => ({ phase: 'database', part: 'database', manifest: object }));
}

/** Returns the name of the Secret with the accounts' passwords. */
export function accountsSecret(app: App): string {
  const { database, name } = app;
  return (database?.topology === 'external' ? undefined : database?.existingSecret) ?? namesOf(name).database;
}

function headlessService(app: string, about: ManifestMeta, morePorts: readonly ServicePort[]): Manifest {
  return manifest('v1 Service', namesOf(app).database, about, {
    spec: {
      clusterIP: 'None',
      selector: selectorOf(app, 'database'),
      ports: [{ name: 'mysql', port: PORTS.database, protocol: 'TCP', targetPort: 'mysql' }, ...morePorts],
    },
  });
}

/** Through it, the SQL proxies find a replaced pod without waiting for its readiness or for a DNS cache. */
function agentsService(app: string, about: ManifestMeta): Manifest {
  return manifest('v1 Service', namesOf(app).agents, about, {
    spec: {
      publishNotReadyAddresses: true,
      selector: selectorOf(app, 'database'),
      ports: [{ name: 'state', port: PORTS.state, protocol: 'TCP', targetPort: 'state' }],
    },
  });
}

interface StatefulSetOptions {
  readonly about: ManifestMeta;
  /** Undefined for a single server. */
  readonly members: MemberPodSettings | undefined;
}

function statefulSet(
  input: DatabaseObjectsInput,
  database: ManagedDatabase,
  { about, members }: StatefulSetOptions,
): Manifest {
  const { app, deleteData } = input;
  const name = namesOf(app.name).database;
  const pod = databasePod(input, database, members);
  const annotations = {
    ...METRICS,
    ...(members ? { ...OPAQUE_PORTS, ...serverAnnotation(pod, database.placement) } : NOT_CONSOLIDATED),
  };
  return manifest('apps/v1 StatefulSet', name, about, {
    spec: {
      serviceName: name,
      replicas: database.instances,
      // With `OrderedReady`, a pod that never became ready would not be replaced by a fixed one (kubernetes#67250).
      podManagementPolicy: 'Parallel',
      revisionHistoryLimit: 3,
      selector: { matchLabels: selectorOf(app.name, 'database') },
      persistentVolumeClaimRetentionPolicy: {
        whenDeleted: deleteData ? 'Delete' : 'Retain',
        whenScaled: 'Retain',
      },
      template: {
        metadata: podMetadata(database.placement, { labels: labelsOf(app.name, 'database'), annotations }),
        spec: pod,
      },
      volumeClaimTemplates: [volumeClaim(app.name, database)],
      ...members?.set,
    },
  });
}

function databasePod(
  { app, images }: DatabaseObjectsInput,
  database: ManagedDatabase,
  members: MemberPodSettings | undefined,
): PodSpec {
  return podSpec(app, {
    terminationGracePeriodSeconds: SHUTDOWN_SECONDS,
    deadNodeSeconds: DEAD_NODE_SECONDS,
    volumeOwner: { fsGroup: HOLDFAST_USER, fsGroupChangePolicy: 'OnRootMismatch' },
    containers: [
      {
        name: 'database',
        image: imagesOf(app, images).database,
        imagePullPolicy: images.pullPolicy,
        args: ['agent'],
        env: [
          { name: 'HOLDFAST_DATABASE_NAME', value: database.name },
          { name: 'HOLDFAST_DATABASE_MEMORY', value: String(database.memory) },
          { name: 'HOLDFAST_DATA', value: `${DATA_FOLDER}/database` },
          { name: 'HOLDFAST_ACCOUNTS_FOLDER', value: ACCOUNTS_FOLDER },
          { name: 'HOLDFAST_DATABASE_RECORD', value: `${RECORD_FOLDER}/${RECORD_KEY}` },
          ...Object.entries(SMALL_MALLOC).map(([name, value]) => ({ name, value })),
          ...(members?.env ?? []),
          ...settingsVariable(database),
          ...(database.upgradeTo === undefined
            ? []
            : [{ name: 'HOLDFAST_UPGRADE_TO', value: database.upgradeTo }]),
          ...backupVariables(app),
        ],
        ports: [
          { name: 'mysql', containerPort: PORTS.database, protocol: 'TCP' },
          { name: 'state', containerPort: PORTS.state, protocol: 'TCP' },
          ...(members?.ports ?? []),
        ],
        resources: resources(database.resources, {
          cpu: 100,
          memory: database.memory + OVERHEAD_BYTES,
        }),
        startupProbe: {
          ...httpProbe('/ready', 'state'),
          periodSeconds: 1,
          timeoutSeconds: 2,
          failureThreshold: RECOVERY_SECONDS,
        },
        readinessProbe: {
          ...httpProbe('/ready', 'state'),
          periodSeconds: 2,
          timeoutSeconds: 3,
          failureThreshold: 2,
        },
        livenessProbe: ownLiveness('state'),
        ...members?.probes,
        volumeMounts: [
          { name: 'data', mountPath: DATA_FOLDER },
          { name: 'accounts', mountPath: ACCOUNTS_FOLDER, readOnly: true },
          { name: 'record', mountPath: RECORD_FOLDER, readOnly: true },
          { name: 'scratch', mountPath: '/tmp' },
          { name: 'run', mountPath: '/var/run/holdfast' },
        ],
        securityContext: OWN_SECURITY,
      },
    ],
    volumes: [
      { name: 'accounts', ...accountsVolume(app, members !== undefined || app.backup !== undefined) },
      { name: 'record', configMap: { name: namesOf(app.name).record, optional: true } },
      { name: 'scratch', emptyDir: {} },
      { name: 'run', emptyDir: { medium: 'Memory' } },
    ],
    ...members?.pod,
    placement: database.placement ?? {},
  });
}

/** The settings that need a restart are part of the pod, so changing one replaces it. */
export function settingsVariable({ settings }: ManagedDatabase): EnvVar[] {
  const text = settingsText(restartSettings(settings));
  return text === undefined ? [] : [jsonVariable('HOLDFAST_DATABASE_SETTINGS', text)];
}

/** With several servers or backups, the volume also holds the shared certificate. */
function accountsVolume(app: App, hasCertificate: boolean): Omit<Volume, 'name'> {
  const defaultMode = 0o440;
  const secretName = accountsSecret(app);
  if (!hasCertificate) return { secret: { secretName, defaultMode } };
  const names = [secretName, namesOf(app.name).certificate];
  return { projected: { defaultMode, sources: names.map((name) => ({ secret: { name } })) } };
}

function volumeClaim(app: string, { storage, storageClass }: ManagedDatabase): PersistentVolumeClaim {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'data', labels: selectorOf(app, 'database') },
    spec: {
      accessModes: ['ReadWriteOnce'],
      ...(storageClass === undefined ? {} : { storageClassName: storageClass }),
      resources: { requests: { storage: binarySize(storage) } },
      volumeMode: 'Filesystem',
    },
  };
}

function backupVariables({ backup }: App): { name: string; value: string }[] {
  if (backup === undefined) return [];
  return ['HOLDFAST_BACKUP', ...(backup.site === undefined ? [] : ['HOLDFAST_SITE'])].map((name) => ({
    name,
    value: 'on',
  }));
}
