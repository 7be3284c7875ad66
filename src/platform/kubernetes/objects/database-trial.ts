/**
 * Whether the database could be started as it is wanted, tried beside the server that runs: a Job with the new image that takes
 * what the new server takes more than the old one, on the same node. A server that runs is not ended for one that can't start. Pure.
 */
import { valueAt } from '../../../base/raw-value.ts';
import type { KubeObject } from '../../../kube/kube-object.ts';
import { quantity } from '../../../kube/quantity.ts';
import { digest, manifest, type About, type Manifest } from './manifest.ts';
import { labelsOf, namesOf, selectorOf } from './names.ts';
import { binarySize, HOLDFAST_USER, milliCores, OWN_SECURITY, POD_SECURITY } from './pod-parts.ts';

/** The name of the trial's part, by which its objects are labelled. */
export const TRIAL = 'database-trial';
/** Long after it was of use; s. */
const KEPT = 3_600;

interface Needs {
  readonly image: string;
  /** Thousandths of a core, and bytes. */
  readonly cpu: number;
  readonly memory: number;
}

/** Undefined when the server that runs has the image already, and as much as is wanted. */
export function databaseTrial(
  app: string,
  { wanted, live }: { readonly wanted: KubeObject; readonly live: KubeObject },
  about: Omit<About, 'labels'>,
): Manifest | undefined {
  const [next, now] = [needsOf(wanted), needsOf(live)];
  const more = { cpu: Math.max(0, next.cpu - now.cpu), memory: Math.max(0, next.memory - now.memory) };
  if (next.image === now.image && more.cpu === 0 && more.memory === 0) return undefined;
  const labels = labelsOf(app, TRIAL);
  const name = namesOf(app).trial(digest([next, more]));
  const onSameNode = {
    labelSelector: { matchLabels: selectorOf(app, 'database') },
    topologyKey: 'kubernetes.io/hostname',
  };
  return manifest(
    'batch/v1 Job',
    name,
    { ...about, labels },
    {
      spec: {
        backoffLimit: 3,
        ttlSecondsAfterFinished: KEPT,
        template: {
          metadata: { labels },
          spec: {
            restartPolicy: 'Never',
            automountServiceAccountToken: false,
            enableServiceLinks: false,
            imagePullSecrets: valueAt(wanted, 'spec', 'template', 'spec', 'imagePullSecrets'),
            securityContext: { ...POD_SECURITY, fsGroup: HOLDFAST_USER },
            affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [onSameNode] } },
            containers: [
              {
                name: 'trial',
                image: next.image,
                imagePullPolicy: valueAt(containerOf(wanted), 'imagePullPolicy'),
                args: ['--version'],
                resources: { requests: { cpu: milliCores(more.cpu), memory: binarySize(more.memory) } },
                securityContext: OWN_SECURITY,
              },
            ],
          },
        },
      },
    },
  );
}

function containerOf(set: KubeObject): unknown {
  const containers = valueAt(set, 'spec', 'template', 'spec', 'containers');
  return Array.isArray(containers) ? (containers as readonly unknown[])[0] : undefined;
}

function needsOf(set: KubeObject): Needs {
  const container = containerOf(set);
  const requested = (what: string): string => textAt(container, 'resources', 'requests', what);
  return {
    image: textAt(container, 'image'),
    cpu: Math.round(1000 * (quantity(requested('cpu')) ?? 0)),
    memory: quantity(requested('memory')) ?? 0,
  };
}

function textAt(value: unknown, ...path: readonly string[]): string {
  const found = valueAt(value, ...path);
  return typeof found === 'string' ? found : '';
}
