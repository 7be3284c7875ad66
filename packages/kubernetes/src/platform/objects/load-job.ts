/** The Job that runs virtual users for `capacity` and `drill`, and the Secret with its input. Pure. */
import type { Affinity } from 'kubernetes-types/core/v1.js';
import type { OwnerReference } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import { manifest, type ManifestMeta, type Manifest } from './manifest.ts';
import { APP_LABEL, labelsOf, PORTS } from './names.ts';
import { jobSpec, type PodOptions } from './pod.ts';
import { OWN_SECURITY, ownResources } from './container-settings.ts';
import { databaseUrl } from './service-environment.ts';

/** The folder at which the Secret is mounted. */
export const LOAD_FOLDER = '/var/run/holdfast-load';

export interface LoadJobInput {
  readonly app: App;
  readonly namespace: string;
  readonly owner: OwnerReference;
  readonly name: string;
  /** The image of the application's routers, which also contains the load generator. */
  readonly image: string;
  readonly pullPolicy: string;
}

/** A last-resort deadline, in seconds. The command that starts the Job normally stops it much earlier. */
const DEADLINE_SECONDS = 4 * 3_600;
/** A finished Job is deleted after this many seconds, even if the command that started it is gone. */
const TTL_SECONDS = 30;
/** The time for virtual users to finish and for their data to be cleaned up, in seconds. */
const GRACE_SECONDS = 120;
const MEBIBYTE = 1024 ** 2;

export function loadJob(input: LoadJobInput): Manifest {
  const { app, namespace, owner, name } = input;
  const labels = labelsOf(app.name, 'load');
  return manifest(
    'batch/v1 Job',
    name,
    { namespace, owner, labels },
    {
      spec: jobSpec(app, {
        backoffLimit: 0,
        activeDeadlineSeconds: DEADLINE_SECONDS,
        ttlSecondsAfterFinished: TTL_SECONDS,
        labels,
        annotations: NOT_EVICTABLE,
        pod: loadPod(input),
      }),
    },
  );
}

/**
 * The Job owns the Secret, so both are deleted together.
 * @param files the content of each file, by name
 */
export function loadSecret(
  job: ManifestMeta['owner'],
  { app, namespace, name }: LoadJobInput,
  files: Readonly<Record<string, string>>,
): Manifest {
  const about = { namespace, labels: labelsOf(app.name, 'load'), ...(job && { owner: job }) };
  return manifest('v1 Secret', name, about, { stringData: files, immutable: true });
}

const NOT_EVICTABLE = { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' };

function loadPod({ app, name, image, pullPolicy }: LoadJobInput): PodOptions {
  return {
    terminationGracePeriodSeconds: GRACE_SECONDS,
    affinity: awayFromApp(app),
    deadNodeSeconds: 'cluster-default',
    containers: [
      {
        name: 'load',
        image,
        imagePullPolicy: pullPolicy,
        args: ['load'],
        env: [
          { name: 'HOLDFAST_LOAD_FOLDER', value: LOAD_FOLDER },
          ...(app.database === undefined ? [] : [databaseUrl(app)]),
        ],
        ports: [{ name: 'calls', containerPort: PORTS.state, protocol: 'TCP' }],
        resources: ownResources(100, 128 * MEBIBYTE, 1024 * MEBIBYTE),
        terminationMessagePolicy: 'FallbackToLogsOnError',
        volumeMounts: [
          { name: 'play', mountPath: LOAD_FOLDER, readOnly: true },
          { name: 'scratch', mountPath: '/tmp' },
        ],
        securityContext: OWN_SECURITY,
      },
    ],
    volumes: [
      { name: 'play', secret: { secretName: name } },
      { name: 'scratch', emptyDir: {} },
    ],
  };
}

/** Prefers a node without the application's pods, so that the load generator does not take CPU from them. */
function awayFromApp({ name }: App): Affinity {
  const podAffinityTerm = {
    topologyKey: 'kubernetes.io/hostname',
    labelSelector: { matchLabels: { [APP_LABEL]: name } },
  };
  return {
    podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] },
  };
}
