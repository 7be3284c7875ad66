/**
 * The preflight Job that checks whether the desired database server could start, so that a running server is never
 * stopped for one that cannot. It runs the new image on the old server's node and requests the additional resources
 * that the new server needs. Pure.
 */
import type { Container } from 'kubernetes-types/core/v1.js';
import type { App } from '../../../app/model.ts';
import { defined } from '../../../base/defined.ts';
import { valueAt } from '../../../base/raw-value.ts';
import type { KubeObject } from '../../../kube/kube-object.ts';
import { quantity } from '../../../kube/quantity.ts';
import { digest, manifest, type ManifestMeta, type Manifest } from './manifest.ts';
import { labelsOf, namesOf, selectorOf } from './names.ts';
import { jobSpec } from './pod.ts';
import { binarySize, HOLDFAST_USER, milliCores, OWN_SECURITY } from './container-settings.ts';

/** The component label of preflight Jobs. */
export const PREFLIGHT_COMPONENT = 'database-trial';
/** How long a finished Job is kept, in seconds. This is much longer than it is needed. */
const TTL_SECONDS = 3_600;

interface Requirements {
  readonly image: string;
  /** CPU is in millicores, and memory in bytes. */
  readonly cpu: number;
  readonly memory: number;
}

/** Returns undefined when the running server already has the desired image and at least the desired resources. */
export function databasePreflightJob(
  app: App,
  { wanted, live }: { readonly wanted: KubeObject; readonly live: KubeObject },
  about: Omit<ManifestMeta, 'labels'>,
): Manifest | undefined {
  const [next, now] = [requirementsOf(wanted), requirementsOf(live)];
  const more = { cpu: Math.max(0, next.cpu - now.cpu), memory: Math.max(0, next.memory - now.memory) };
  if (next.image === now.image && more.cpu === 0 && more.memory === 0) return undefined;
  const labels = labelsOf(app.name, PREFLIGHT_COMPONENT);
  const name = namesOf(app.name).trial(digest([next, more]));
  const onSameNode = {
    labelSelector: { matchLabels: selectorOf(app.name, 'database') },
    topologyKey: 'kubernetes.io/hostname',
  };
  const container: Container = {
    name: 'trial',
    image: next.image,
    ...defined({ imagePullPolicy: containerOf(wanted)?.imagePullPolicy }),
    args: ['--version'],
    resources: { requests: { cpu: milliCores(more.cpu), memory: binarySize(more.memory) } },
    securityContext: OWN_SECURITY,
  };
  const spec = jobSpec(app, {
    backoffLimit: 3,
    ttlSecondsAfterFinished: TTL_SECONDS,
    labels,
    pod: {
      deadNodeSeconds: 'cluster-default',
      volumeOwner: { fsGroup: HOLDFAST_USER },
      affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [onSameNode] } },
      containers: [container],
      trailingKeys: ['affinity', 'containers'],
    },
  });
  return manifest('batch/v1 Job', name, { ...about, labels }, { spec });
}

/** Returns the first container of a StatefulSet's pod template. */
export function containerOf(set: KubeObject): Container | undefined {
  return (valueAt(set, 'spec', 'template', 'spec', 'containers') as readonly Container[] | undefined)?.[0];
}

function requirementsOf(set: KubeObject): Requirements {
  const { image = '', resources } = containerOf(set) ?? {};
  const { cpu = '', memory = '' } = resources?.requests ?? {};
  return { image, cpu: Math.round(1000 * (quantity(cpu) ?? 0)), memory: quantity(memory) ?? 0 };
}
