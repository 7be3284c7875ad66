/** The Job in whose pod users are played, for `capacity` and `drill`, and the Secret with what it has to know. Pure. */
import type { Affinity } from 'kubernetes-types/core/v1.js';
import type { App } from '../../../app/model.ts';
import type { OwnerReference } from '../../../kube/kube-object.ts';
import { manifest, type About, type Manifest } from './manifest.ts';
import { APP_LABEL, labelsOf, PORTS } from './names.ts';
import { jobSpec, type PodOptions } from './pod.ts';
import { OWN_SECURITY, ownResources } from './pod-parts.ts';
import { databaseUrl, MIGRATOR_KEY } from './service-environment.ts';

/** Where the pod finds the files of the Secret. */
export const LOAD_FOLDER = '/var/run/holdfast-load';

export interface LoadJobInput {
  readonly app: App;
  readonly namespace: string;
  readonly owner: OwnerReference;
  readonly name: string;
  /** Of the application's own routers, which are of the same program. */
  readonly image: string;
  readonly pullPolicy: string;
}

/** Whoever has started it watches it much closer; this is for what nobody thought of; s. */
const LONGEST = 4 * 3_600;
/** What has ended is removed also when whoever started it is gone; s. */
const KEPT = 30;
/** For users to leave, and for what they added to be removed; s. */
const GRACE = 120;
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
        activeDeadlineSeconds: LONGEST,
        ttlSecondsAfterFinished: KEPT,
        labels,
        annotations: STAYS,
        pod: loadPod(input),
      }),
    },
  );
}

/** The Job owns it, so it goes with the Job. @param files by name */
export function loadSecret(
  job: About['owner'],
  { app, namespace, name }: LoadJobInput,
  files: Readonly<Record<string, string>>,
): Manifest {
  const about = { namespace, labels: labelsOf(app.name, 'load'), ...(job && { owner: job }) };
  return manifest('v1 Secret', name, about, { stringData: files, immutable: true });
}

const STAYS = { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' };

function loadPod({ app, name, image, pullPolicy }: LoadJobInput): PodOptions {
  return {
    terminationGracePeriodSeconds: GRACE,
    affinity: besideNobodyOf(app),
    deadNodeSeconds: 'cluster-default',
    containers: [
      {
        name: 'load',
        image,
        imagePullPolicy: pullPolicy,
        args: ['load'],
        env: [
          { name: 'HOLDFAST_LOAD_FOLDER', value: LOAD_FOLDER },
          ...(app.database === undefined ? [] : [databaseUrl(app, MIGRATOR_KEY)]),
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

/** Users do not take processors from the application, where there is a node without it. */
function besideNobodyOf({ name }: App): Affinity {
  const podAffinityTerm = {
    topologyKey: 'kubernetes.io/hostname',
    labelSelector: { matchLabels: { [APP_LABEL]: name } },
  };
  return {
    podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] },
  };
}
