/**
 * The preflight Job, which checks a change of the database before a running server is touched. It runs the desired
 * image, refuses a downgrade and tries the settings. For a single server it also proves that the replacement can be
 * scheduled: it runs on the old server's node and requests the additional resources. Pure.
 */
import type { Container } from 'kubernetes-types/core/v1.js';
import { defined, EXIT_USER, valueAt } from '@holdfast/base';
import { quantity, type KubeObject } from '@holdfast/kube';
import { PREFLIGHT_VARIABLE, type PreflightRequest } from '@holdfast/mariadb-ha/server';
import type { App, ManagedDatabase } from '@holdfast/spec';
import { digest, manifest, type ManifestMeta, type Manifest } from './manifest.ts';
import { labelsOf, namesOf, PORTS, selectorOf } from './names.ts';
import { jobSpec, onePodAtATime } from './pod.ts';
import { binarySize, HOLDFAST_USER, jsonVariable, milliCores, OWN_SECURITY } from './container-settings.ts';

/** The component label of preflight Jobs. */
export const PREFLIGHT_COMPONENT = 'database-trial';
/** How long a finished Job is kept, in seconds. This is much longer than it is needed. */
const TTL_SECONDS = 3_600;

export interface DatabaseChange {
  /** The desired and the live StatefulSet. A new database has no live one. */
  readonly desired: KubeObject;
  readonly live: KubeObject | undefined;
  /** The names of the database's ready pods. */
  readonly ready: readonly string[];
  /** Whether `database.settings` differs from what the servers were given. */
  readonly hasNewSettings: boolean;
}

/** CPU is in millicores, and memory in bytes. */
interface Requests {
  readonly cpu: number;
  readonly memory: number;
}

/**
 * Returns the additional requests if a running single server gets another image or more resources. With several
 * servers, the first replica shows whether those can be scheduled.
 */
export function replacementOf(database: ManagedDatabase, change: DatabaseChange): Requests | undefined {
  const { desired, live, ready } = change;
  if (database.topology !== 'single' || live === undefined || ready.length === 0) return undefined;
  const next = requestsOf(desired);
  const now = requestsOf(live);
  const more = { cpu: Math.max(0, next.cpu - now.cpu), memory: Math.max(0, next.memory - now.memory) };
  return hasNewImage(change) || more.cpu > 0 || more.memory > 0 ? more : undefined;
}

/** `upgradeTo` chooses among the image's series, so it counts as another image. */
function hasNewImage({ desired, live }: DatabaseChange): boolean {
  return programsOf(desired) !== (live && programsOf(live));
}

function programsOf(set: KubeObject): string {
  const { image, env = [] } = containerOf(set) ?? {};
  return `${image} ${env.find(({ name }) => name === 'HOLDFAST_UPGRADE_TO')?.value}`;
}

/** A database that is down gets another image at once, unless there are settings to check. */
function needsPreflight(database: ManagedDatabase, change: DatabaseChange): boolean {
  if (database.settings !== undefined && (change.hasNewSettings || hasNewImage(change))) return true;
  return (change.ready.length > 0 && hasNewImage(change)) || replacementOf(database, change) !== undefined;
}

/** Returns undefined when there is nothing to check. */
export function databasePreflightJob(
  app: App & { readonly database: ManagedDatabase },
  change: DatabaseChange,
  about: Omit<ManifestMeta, 'labels'>,
): Manifest | undefined {
  if (!needsPreflight(app.database, change)) return undefined;
  const more = replacementOf(app.database, change);
  const { image, imagePullPolicy } = containerOf(change.desired) ?? {};
  const container: Container = {
    name: 'trial',
    ...defined({ image, imagePullPolicy }),
    args: ['agent'],
    env: [jsonVariable(PREFLIGHT_VARIABLE, JSON.stringify(requestOf(app, change)))],
    resources: { requests: requestTexts(more) },
    volumeMounts: [{ name: 'scratch', mountPath: '/tmp' }],
    securityContext: OWN_SECURITY,
    terminationMessagePolicy: 'FallbackToLogsOnError',
  };
  const labels = labelsOf(app.name, PREFLIGHT_COMPONENT);
  const onSameNode = {
    labelSelector: { matchLabels: selectorOf(app.name, 'database') },
    topologyKey: 'kubernetes.io/hostname',
  };
  const spec = jobSpec(app, {
    ...onePodAtATime(3, { action: 'FailJob', onExitCodes: { operator: 'In', values: [EXIT_USER] } }),
    ttlSecondsAfterFinished: TTL_SECONDS,
    labels,
    pod: {
      deadNodeSeconds: 'cluster-default',
      volumeOwner: { fsGroup: HOLDFAST_USER },
      affinity: more && { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [onSameNode] } },
      containers: [container],
      volumes: [{ name: 'scratch', emptyDir: {} }],
    },
  });
  // A result holds only for the image that ran when it was reached. A Job that could not pull is replaced with its pull secrets.
  const inputs = [container, change.live && containerOf(change.live)?.image, ...app.imagePullSecrets];
  const name = namesOf(app.name).trial(digest(inputs));
  return manifest('batch/v1 Job', name, { ...about, labels }, { spec });
}

function requestOf(
  { name, database }: App & { readonly database: ManagedDatabase },
  change: DatabaseChange,
): PreflightRequest {
  const { settings = {}, memory, storage: volumeSize, upgradeTo } = database;
  // Their series decides which of the image's tries the settings.
  const agents = change.ready.map((pod) => [pod, `${pod}.${namesOf(name).database}:${PORTS.state}`] as const);
  return { settings, memory, volumeSize, upgradeTo, agents: Object.fromEntries(agents) };
}

function requestTexts({ cpu, memory }: Requests = { cpu: 0, memory: 0 }): Record<string, string> {
  return { cpu: milliCores(cpu), memory: binarySize(memory) };
}

/** Returns the first container of a StatefulSet's pod template. */
export function containerOf(set: KubeObject): Container | undefined {
  return (valueAt(set, 'spec', 'template', 'spec', 'containers') as readonly Container[] | undefined)?.[0];
}

function requestsOf(set: KubeObject): Requests {
  const { cpu = '', memory = '' } = containerOf(set)?.resources?.requests ?? {};
  return { cpu: Math.round(1000 * (quantity(cpu) ?? 0)), memory: quantity(memory) ?? 0 };
}
