/**
 * The Job for `holdfast run` and `holdfast volume`. Its container only waits, and the command is started in it by exec, which misses no early output
 * and keeps stdout and stderr apart. The Job removes itself if the client disappears. Pure.
 */
import { RUN_ID } from '@holdfast/backup/options';
import type { App, Service } from '@holdfast/spec';
import { HOLDFAST_USER, OWN_SECURITY, ownResources } from '../platform/objects/container-settings.ts';
import { migrationFiles } from '../platform/objects/injected-containers.ts';
import { manifest, ownerOf, type Manifest } from '../platform/objects/manifest.ts';
import { labelsOf, selectorOf } from '../platform/objects/names.ts';
import { jobSpec, type PodOptions } from '../platform/objects/pod.ts';
import { escaped } from '../platform/objects/service-environment.ts';
import { besidePods, commandPod } from '../platform/objects/service-pod.ts';
import type { SidecarImage } from '../platform/objects/sidecar.ts';
import type { AppObject } from '../platform/observe/kinds.ts';

export const CONTAINER = 'run';

/** How long the pod may take to start, in seconds. The client lifts this deadline once the pod runs. */
export const START_SECONDS = 300;
/** How long the container lives without a heartbeat, in seconds. */
const SILENCE_SECONDS = 60;
/** How long a finished Job is kept, so that the client can still read why its pod has failed, in seconds. */
const KEPT_SECONDS = 5;

/** The container's first process. Each SIGUSR1 restarts its countdown, and its exit kills everything in the container. */
const WAITING = `trap 'exit 0' TERM; trap : USR1; while sleep ${SILENCE_SECONDS} & wait $!; [ $? -gt 128 ]; do kill $! 2>/dev/null; done`;

/** The line that makes `HEARTBEAT` send SIGTERM to the command and its children. */
export const STOP_LINE = 'stop';

/** Takes each line on stdin as a heartbeat. Kubernetes closes stdin when the client disappears, which ends the container. */
export const HEARTBEAT = `while read -r line; do kill -USR1 1; [ "$line" != ${STOP_LINE} ] || kill -TERM -1; done; kill 1`;

export function waitingPod(app: App, service: Service, sidecar?: SidecarImage): PodOptions {
  return commandPod(app, service, { name: CONTAINER, command: ['/bin/sh', '-c', escaped(WAITING)], sidecar });
}

/** Has the migration files of `image` in /migrations. That image need not have a shell, so `tools` provides one. */
export function migrationFilesPod(image: string, tools: string, imagePullPolicy: string): PodOptions {
  const container = {
    name: CONTAINER,
    image: tools,
    imagePullPolicy,
    command: ['/bin/sh', '-c', escaped(WAITING)],
    volumeMounts: [{ name: 'migrations', mountPath: '/migrations', readOnly: true }],
    resources: ownResources(10, 16 * 1024 ** 2, 64 * 1024 ** 2),
    securityContext: OWN_SECURITY,
  };
  return {
    ...migrationFiles({ image }, imagePullPolicy),
    volumeOwner: { fsGroup: HOLDFAST_USER },
    containers: [container],
  };
}

export const VOLUME_PATH = '/holdfast-volume';

/** Mounts only this claim, because the service may mount files or other volumes inside it. */
export function volumePod(
  app: App,
  service: Service,
  claimName: string,
  instance: number | undefined,
): PodOptions {
  const pod = waitingPod(app, service);
  const volumeMounts = [{ name: 'volume', mountPath: VOLUME_PATH }];
  const matchLabels = {
    ...selectorOf(app.name, service.name, service.name),
    'apps.kubernetes.io/pod-index': String(instance),
  };
  return {
    ...pod,
    containers: pod.containers.map((container) => ({ ...container, volumeMounts })),
    volumes: [{ name: 'volume', persistentVolumeClaim: { claimName } }],
    ...(instance !== undefined && { affinity: besidePods(matchLabels) }),
  };
}

/** @param suffix makes the name unique */
export function oneOffJob(object: AppObject, app: App, pod: PodOptions, suffix: string): Manifest {
  // No selector takes this pod for an instance.
  const labels = labelsOf(app.name, RUN_ID);
  const about = {
    namespace: object.metadata.namespace ?? '',
    labels,
    // The controller would prune an object that the App controls.
    owner: { ...ownerOf(object), controller: false, blockOwnerDeletion: false },
  };
  const limits = {
    backoffLimit: 0,
    activeDeadlineSeconds: START_SECONDS,
    ttlSecondsAfterFinished: KEPT_SECONDS,
  };
  return manifest('batch/v1 Job', `${app.name}-run-${suffix}`, about, {
    spec: jobSpec(app, { ...limits, labels, pod }),
  });
}
