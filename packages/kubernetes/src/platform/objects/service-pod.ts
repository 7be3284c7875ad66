/** The pods that run a service's image: its instances, and single commands such as migrations and jobs. Pure. */
import type {
  Affinity,
  Container,
  ContainerPort,
  PodTemplateSpec,
  SecurityContext,
} from 'kubernetes-types/core/v1.js';
import { defined, nonEmpty } from '@holdfast/base';
import { containerCommand, hasNonShellNames, plainWords } from '@holdfast/base/text';
import { containerWorkingDir, isUsedByMany, portsOf, type App, type Service } from '@holdfast/spec';
import { withFilledVolumes } from '../volumes/fill-volumes.ts';
import { accessLabels } from './access-labels.ts';
import { CONTAINER_SECURITY, HOLDFAST_USER, resources, spread } from './container-settings.ts';
import { podHosts } from './host-names.ts';
import { injectedContainers, type InjectedContainerOptions } from './injected-containers.ts';
import { ANNOTATIONS, labelsOf, PORTS, selectorOf } from './names.ts';
import { patchedPod } from './pod-patch.ts';
import { podMetadata, podSpec, type PodOptions } from './pod.ts';
import {
  containerEnvironment,
  environmentSets,
  escaped,
  throughSqlProxy,
  withCurrentReads,
} from './service-environment.ts';
import { gracePeriodSeconds, preStopHook, probes } from './service-lifecycle.ts';
import { serviceMounts } from './service-mounts.ts';
import { commandSidecar, SESSION_TOKEN_MOUNT, type SidecarImage } from './sidecar.ts';

export interface InstancePodInput {
  readonly app: App;
  readonly service: Service;
  /** The inputs for the containers that Holdfast adds to a newly rendered pod. */
  readonly added: InjectedContainerOptions;
  /** Whether pods have IPv6 addresses, possibly in addition to IPv4. */
  readonly ipv6?: boolean;
  /** Whether some node has no zone label. */
  readonly lacksZones?: boolean;
}

const INSTANCE_RESOURCES = { cpu: 50, memory: 64 * 1024 ** 2 };
const COMMAND_RESOURCES = { cpu: 50, memory: 128 * 1024 ** 2 };
const FIRST_UNPRIVILEGED_PORT = 1024;

export function instancePod(input: InstancePodInput, revisionHash: string): PodTemplateSpec {
  const { app, service, added } = input;
  const injected = injectedContainers(app, service, added);
  const hosts = podHosts(app, service, added.images, true);
  const { volumes, volumeMounts } = serviceMounts(app, service, true);
  const pod = {
    metadata: podMetadata(service.placement, {
      labels: { ...labelsOf(app.name, service.name, service.name), ...accessLabels(service) },
      annotations: { [ANNOTATIONS.template]: revisionHash },
    }),
    spec: podSpec(app, {
      ...sharedOptions(service),
      hasLowPort: portsOf(service).some(({ port }) => port < FIRST_UNPRIVILEGED_PORT),
      terminationGracePeriodSeconds: gracePeriodSeconds(service),
      topologySpreadConstraints: spread(selectorOf(app.name, service.name, service.name), input.lacksZones),
      hostAliases: hosts.hostAliases,
      initContainers: [...hosts.initContainers, ...injected.initContainers],
      containers: [instanceContainer(input, [...volumeMounts, ...hosts.volumeMounts])],
      volumes: [...injected.volumes, ...volumes, ...hosts.volumes],
    }),
  };
  return patchedPod({ ...pod, spec: withFilledVolumes(pod.spec, added.images) }, service.podPatch);
}

function instanceContainer(
  { app, service, ipv6 }: InstancePodInput,
  mounts: Container['volumeMounts'] = [],
): Container {
  const { command, args } = service;
  const usesHandoff = service.stateful?.handoff === true;
  const preStop = preStopHook(service);
  return {
    name: service.name,
    ...defined({
      image: service.image,
      command: command === undefined ? undefined : commandOf(service, command),
      args: args?.map(escaped),
      workingDir: containerWorkingDir(service),
      envFrom: nonEmpty(environmentSets(service)),
      env: throughSqlProxy(app, service, containerEnvironment(app, service, ipv6)),
      ports: nonEmpty(containerPorts(service, usesHandoff)),
      volumeMounts: nonEmpty([...(usesHandoff ? [SESSION_TOKEN_MOUNT] : []), ...mounts]),
    }),
    resources: resources(service.resources, INSTANCE_RESOURCES),
    ...probes(service),
    ...defined({ lifecycle: preStop && { preStop } }),
    // This lets the status show why the container exited.
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: containerSecurity(service),
  };
}

function commandOf({ env, stopSignal }: Service, command: string): string[] {
  const words = hasNonShellNames(Object.keys(env)) ? plainWords(command) : undefined;
  return (words ?? containerCommand(command, stopSignal)).map(escaped);
}

function containerPorts(service: Service, usesHandoff: boolean): ContainerPort[] {
  return [...portsOf(service), ...(usesHandoff ? [{ name: 'sessions', port: PORTS.sessions }] : [])].map(
    ({ name, port }) => ({
      name,
      containerPort: port,
      protocol: 'TCP',
    }),
  );
}

export interface PodCommand {
  readonly name: string;
  /** A shell command, or the container's `command` exactly as it is to be written. */
  readonly command: string | readonly string[];
  /** The image of the SQL proxy. Without it, the command connects directly. */
  readonly sidecar: SidecarImage | undefined;
}

/**
 * Returns a pod that runs one command with a service's image, environment, files, shared volumes, user and placement. It leaves
 * out `podPatch`, because an ordinary sidecar would keep the pod from finishing.
 */
export function commandPod(app: App, service: Service, { name, command, sidecar }: PodCommand): PodOptions {
  const direct = containerEnvironment(app, service);
  const hosts = podHosts(app, service, sidecar, false);
  const { volumes, volumeMounts } = serviceMounts(app, service, false);
  const container: Container = {
    name,
    ...defined({
      image: service.image,
      command: typeof command === 'string' ? containerCommand(command).map(escaped) : [...command],
      workingDir: containerWorkingDir(service),
      envFrom: nonEmpty(environmentSets(service)),
      env:
        sidecar === undefined
          ? withCurrentReads(app, service, direct)
          : throughSqlProxy(app, service, direct),
      volumeMounts: nonEmpty([...volumeMounts, ...hosts.volumeMounts]),
    }),
    resources: resources(service.resources, COMMAND_RESOURCES),
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: containerSecurity(service),
  };
  return {
    ...sharedOptions(service),
    labels: accessLabels(service),
    affinity: besideInstance(app, service),
    hostAliases: hosts.hostAliases,
    initContainers: sidecar && [
      ...hosts.initContainers,
      ...commandSidecar(app, service, sidecar).initContainers,
    ],
    containers: [container],
    volumes: [...volumes, ...hosts.volumes],
  };
}

/** A ReadWriteOnce volume can be shared only within a node. It is a preference, because no instance may exist yet. */
function besideInstance(app: App, { name, volumes = {} }: Service): Affinity | undefined {
  const own = (app.volumes ?? []).filter((volume) => volume.name in volumes && !volume.perInstance);
  if (own.every((volume) => isUsedByMany(app, volume))) return undefined;
  return besidePods(selectorOf(app.name, name, name));
}

export function besidePods(matchLabels: Readonly<Record<string, string>>): Affinity {
  const podAffinityTerm = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels } };
  return {
    podAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] },
  };
}

/** Every process gets `fsGroup` as a supplementary group, so it can write to a new volume whatever its user is. */
export function sharedOptions({
  placement = {},
  volumes,
  user,
}: Service): Pick<PodOptions, 'placement' | 'volumeOwner'> {
  const fsGroup = user?.gid ?? user?.uid ?? HOLDFAST_USER;
  return {
    placement,
    ...(volumes === undefined ? {} : { volumeOwner: { fsGroup, fsGroupChangePolicy: 'OnRootMismatch' } }),
  };
}

/** What an entrypoint needs to prepare its files and switch to another user. The baseline Pod Security Standard allows these. */
const ROOT_CAPABILITIES = [
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'KILL',
  'NET_BIND_SERVICE',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
];

function containerSecurity({ user, runAsRoot }: Service): SecurityContext {
  return {
    ...CONTAINER_SECURITY,
    ...defined({ runAsUser: user?.uid, runAsGroup: user?.gid }),
    ...(runAsRoot ? { runAsNonRoot: false, capabilities: { drop: ['ALL'], add: ROOT_CAPABILITIES } } : {}),
  };
}
