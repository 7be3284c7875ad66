/** The init containers that start a new volume with the image's files and owner, as Docker does. Pure. */
import type { Container, Volume } from 'kubernetes-types/core/v1.js';
import { defined } from '@holdfast/base';
import { OWN_SECURITY, ownResources } from '../objects/container-settings.ts';
import { escaped } from '../objects/service-environment.ts';
import type { PodAddition, SidecarImage } from '../objects/sidecar.ts';
import { FILL_SCRIPT } from './fill-script.ts';

const TOOLS = { name: 'fill-tools', mountPath: '/.holdfast/tools' };
/** Kubernetes mounts no API token where a container has a mount of its own, so none can be copied into a volume. */
const NO_TOKEN = {
  name: TOOLS.name,
  subPath: 'none',
  mountPath: '/var/run/secrets/kubernetes.io/serviceaccount',
};
const RESOURCES = ownResources(10, 16 * 1024 ** 2, 128 * 1024 ** 2);

interface Pod {
  readonly containers: Container[];
  readonly initContainers?: Container[] | undefined;
  readonly volumes?: Volume[] | undefined;
}

/** The copy comes last, so a pod that waits for its migrations or for a restore leaves the volume alone meanwhile. */
export function withFilledVolumes<Spec extends Pod>(pod: Spec, own: SidecarImage): Spec {
  const [service] = pod.containers;
  const added = service && fillVolumes(service, own);
  if (added === undefined) return pod;
  return {
    ...pod,
    initContainers: [...(pod.initContainers ?? []), ...added.initContainers],
    volumes: [...(pod.volumes ?? []), ...added.volumes],
  };
}

/**
 * The copy runs in the service's image and as its user, with the volumes mounted elsewhere so that they do not hide the image's
 * files. That image may have no shell, so a static BusyBox is brought from Holdfast's.
 * @param service the container that mounts the volumes
 */
function fillVolumes(service: Container, own: SidecarImage): PodAddition | undefined {
  const mounts = (service.volumeMounts ?? [])
    .filter(({ name }) => name.startsWith('volume-'))
    .map(({ name, mountPath: inImage }) => ({ name, inImage, mountPath: `/.holdfast/${name}` }));
  if (mounts.length === 0) return undefined;
  const busybox = `${TOOLS.mountPath}/busybox`;
  const folders = mounts.flatMap(({ inImage, mountPath }) => [inImage, mountPath]);
  return {
    initContainers: [
      {
        name: TOOLS.name,
        image: own.holdfast,
        imagePullPolicy: own.pullPolicy,
        command: ['cp', '/bin/busybox', busybox],
        volumeMounts: [TOOLS],
        resources: RESOURCES,
        securityContext: OWN_SECURITY,
      },
      {
        name: 'fill-volumes',
        ...defined({ image: service.image }),
        command: [busybox, 'sh', '-c', FILL_SCRIPT, 'fill', ...folders].map(escaped),
        volumeMounts: [TOOLS, NO_TOKEN, ...mounts.map(({ name, mountPath }) => ({ name, mountPath }))],
        resources: RESOURCES,
        terminationMessagePolicy: 'FallbackToLogsOnError',
        ...defined({ securityContext: service.securityContext }),
      },
    ],
    // The volume is in memory, because node autoscalers do not evict a pod with a volume on the node's disk.
    volumes: [{ name: TOOLS.name, emptyDir: { medium: 'Memory', sizeLimit: '8Mi' } }],
  };
}
