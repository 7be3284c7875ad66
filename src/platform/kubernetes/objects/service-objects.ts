/** The objects of one service: Deployment, Service, PodDisruptionBudget, HorizontalPodAutoscaler. Pure. */
import type { MetricSpec } from 'kubernetes-types/autoscaling/v2.js';
import type {
  Container,
  ContainerPort,
  EnvVar,
  LifecycleHandler,
  PodTemplateSpec,
  Probe,
} from 'kubernetes-types/core/v1.js';
import type { App, Service } from '../../../app/model.ts';
import { defined } from '../../../base/defined.ts';
import { KILL_MARGIN_MS } from '../../../scaling/kill-margin.ts';
import { kubernetesRevisionHash } from '../../revision-hash.ts';
import { RELEASE_TIMEOUT_MS } from './drain-settings.ts';
import {
  injectedContainers,
  SESSION_TOKEN_MOUNT,
  type InjectedContainerOptions,
} from './injected-containers.ts';
import { effectiveDrainTime } from './drain-time.ts';
import {
  disruptionBudget,
  manifest,
  type ManifestMeta,
  type Manifest,
  type DesiredObject,
} from './manifest.ts';
import { ANNOTATIONS, labelsOf, namesOf, PORTS, selectorOf } from './names.ts';
import { podSpec } from './pod.ts';
import { CONTAINER_SECURITY, httpProbe, resources, seconds, spread } from './container-settings.ts';
import { databaseParts, wildcardAddress, routerUrl, serviceEnvironment } from './service-environment.ts';

export interface ServiceInput {
  readonly app: App;
  readonly service: Service;
  readonly count: number;
  /** A digest of its secret values, its manual restart count and the pull secrets. */
  readonly revision: string;
  /** The inputs for the containers that Holdfast adds to a newly rendered pod. */
  readonly added: InjectedContainerOptions;
  /** The deployed pod template for this revision hash, which is reused until the service itself changes. */
  readonly kept?: PodTemplateSpec;
  /** Whether the Deployment exists. */
  readonly exists: boolean;
  readonly namespace: string;
  readonly owner: ManifestMeta['owner'];
  /** Whether pods have IPv6 addresses, possibly in addition to IPv4. */
  readonly ipv6?: boolean;
  /** Whether some node has no zone label. */
  readonly lacksZones?: boolean;
  /** Whether a release is in progress, during which the autoscaler must not scale down. */
  readonly isBeingReleased?: boolean;
}

/** How long a release may stall beyond `health.start` before it is rolled back, in ms. */
export const RELEASE_MARGIN = 30_000;
/** The time for every router to learn that a pod is terminating, in seconds. */
const ENDPOINT_PROPAGATION_SECONDS = 5;
const GRACE_MARGIN_SECONDS = seconds(KILL_MARGIN_MS);
/** The default probe timeout once an instance has started, in seconds. */
const PROBE_TIMEOUT_SECONDS = 5;
/** A worker has no probes, so it counts as available after running for this many seconds. */
const WORKER_MIN_READY_SECONDS = 1;
const DEFAULT_RESOURCES = { cpu: 50, memory: 64 * 1024 ** 2 };

/**
 * Returns the service's revision hash. It leaves out `ROUTER_URL` and the parts of `DATABASE_URL`, which are derived from other
 * values: pods that lack them get them with the service's next change.
 */
export function revisionHashOf({ app, service, revision }: Omit<ServiceInput, 'kept'>): string {
  return kubernetesRevisionHash(service, serviceEnvironment(app, service), revision);
}

export function serviceObjects(input: ServiceInput): DesiredObject[] {
  const { app, service } = input;
  const about = aboutOf(input);
  const name = namesOf(app.name).service(service.name);
  const selector = selectorOf(app.name, service.name, service.name);
  const objects = [
    deployment(input),
    ...(service.isWorker ? [] : [headlessService(name, about, selector)]),
    disruptionBudget(name, about, selector),
    ...(isScaledByLoad(service) ? [autoscaler(input, name, about)] : []),
  ];
  return objects.map((object) => ({ phase: 'services', part: service.name, manifest: object }));
}

/** Returns the headless Service through which the routers find the instances. */
function headlessService(name: string, about: ManifestMeta, selector: Record<string, string>): Manifest {
  const ports = [{ name: 'http', port: PORTS.service, protocol: 'TCP', targetPort: 'http' }];
  return manifest('v1 Service', name, about, { spec: { clusterIP: 'None', selector, ports } });
}

/** Returns whether a HorizontalPodAutoscaler controls the number of instances. */
export function isScaledByLoad({ instances, stateful }: Service): boolean {
  return stateful === undefined && (instances.cpu !== undefined || instances.memory !== undefined);
}

function aboutOf({ app, service, namespace, owner }: ServiceInput): ManifestMeta {
  return {
    namespace,
    labels: labelsOf(app.name, service.name, service.name),
    ...(owner === undefined ? {} : { owner }),
  };
}

function deployment(input: ServiceInput): Manifest {
  const { app, service, count, exists } = input;
  const selector = selectorOf(app.name, service.name, service.name);
  const pod = input.kept ?? podTemplate(input, selector);
  const about = {
    ...aboutOf(input),
    annotations: { [ANNOTATIONS.template]: revisionHashOf(input), [ANNOTATIONS.pod]: JSON.stringify(pod) },
  };
  return manifest('apps/v1 Deployment', namesOf(app.name).service(service.name), about, {
    spec: {
      // Once the Deployment exists, the autoscaler owns its replica count.
      ...(exists && isScaledByLoad(service) ? {} : { replicas: count }),
      revisionHistoryLimit: 3,
      ...(service.isWorker ? { minReadySeconds: WORKER_MIN_READY_SECONDS } : {}),
      progressDeadlineSeconds: seconds(service.health.start + RELEASE_MARGIN),
      selector: { matchLabels: selector },
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%', maxUnavailable: 0 } },
      template: pod,
    },
  });
}

function podTemplate(input: ServiceInput, selector: Record<string, string>): PodTemplateSpec {
  const { app, service, added } = input;
  const { initContainers, volumes } = injectedContainers(app, service, added);
  return {
    metadata: {
      labels: labelsOf(app.name, service.name, service.name),
      annotations: { [ANNOTATIONS.template]: revisionHashOf(input) },
    },
    spec: podSpec(app, {
      terminationGracePeriodSeconds: gracePeriodSeconds(service),
      topologySpreadConstraints: spread(selector, input.lacksZones),
      initContainers,
      containers: [ownContainer(input)],
      volumes,
      trailingKeys: [
        'imagePullSecrets',
        'topologySpreadConstraints',
        'initContainers',
        'containers',
        'volumes',
      ],
    }),
  };
}

function gracePeriodSeconds(service: Service): number {
  const { stateful, stop, isWorker } = service;
  const unknown = isWorker ? 0 : ENDPOINT_PROPAGATION_SECONDS;
  const leave = stateful === undefined ? unknown : seconds(effectiveDrainTime(service) + RELEASE_TIMEOUT_MS);
  return leave + seconds(stop) + GRACE_MARGIN_SECONDS;
}

/** The listen address is not part of the revision hash, so a service gets a new one with its next change. */
function environment({ app, service, ipv6 }: ServiceInput): EnvVar[] {
  const host = { name: 'HOST', value: wildcardAddress(ipv6) };
  const own = serviceEnvironment(app, service).map((variable) =>
    variable.name === 'HOST' ? host : variable,
  );
  return [...own, ...databaseParts(app, service), routerUrl(app)];
}

function ownContainer(input: ServiceInput): Container {
  const { service } = input;
  const usesHandoff = service.stateful?.handoff === true;
  return {
    name: service.name,
    ...defined({ image: service.image }),
    env: environment(input),
    ...(service.isWorker ? {} : { ports: listeningPorts(usesHandoff) }),
    ...(usesHandoff ? { volumeMounts: [SESSION_TOKEN_MOUNT] } : {}),
    resources: resources(service.resources, DEFAULT_RESOURCES),
    ...(service.isWorker ? {} : { ...probes(service), lifecycle: { preStop: preStopHook(service) } }),
    // This lets the status show why the container exited.
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: CONTAINER_SECURITY,
  };
}

function listeningPorts(usesHandoff: boolean): ContainerPort[] {
  return [
    { name: 'http', containerPort: PORTS.service, protocol: 'TCP' },
    ...(usesHandoff ? [{ name: 'sessions', containerPort: PORTS.sessions, protocol: 'TCP' }] : []),
  ];
}

/**
 * As on a machine, two failed probes make an instance unready, and three failed liveness probes mean that it hangs. The
 * timeout is 2 s during startup and 5 s afterwards: on a busy node all instances are slow, and killing a slow one would
 * lose its sessions. An instance that hangs or never starts has no users to drain, so it gets a short grace period.
 */
function probes({
  health,
  stop,
}: Service): Pick<Container, 'startupProbe' | 'readinessProbe' | 'livenessProbe'> {
  const { ready, live, start, timeout, headers } = health;
  const [atFirst, later] =
    timeout === undefined ? [2, PROBE_TIMEOUT_SECONDS] : [seconds(timeout), seconds(timeout)];
  const probe = (path: string, period: number, failures: number): Probe => ({
    ...httpProbe(path, 'http', headers),
    periodSeconds: period,
    failureThreshold: failures,
  });
  const atOnce = { terminationGracePeriodSeconds: seconds(stop) + GRACE_MARGIN_SECONDS };
  return {
    startupProbe: { ...probe(ready, 1, seconds(start)), timeoutSeconds: atFirst, ...atOnce },
    readinessProbe: { ...probe(ready, 1, 2), timeoutSeconds: later },
    ...(live === undefined
      ? {}
      : { livenessProbe: { ...probe(live, 5, 3), timeoutSeconds: later, ...atOnce } }),
  };
}

/** Returns the preStop hook, which the kubelet waits for before it sends SIGTERM. */
function preStopHook({ stateful }: Service): LifecycleHandler {
  return stateful === undefined
    ? { sleep: { seconds: ENDPOINT_PROPAGATION_SECONDS } }
    : { httpGet: { path: '/drain', port: PORTS.drain, scheme: 'HTTP' } };
}

function autoscaler(
  { app, service, count, isBeingReleased }: ServiceInput,
  name: string,
  about: ManifestMeta,
): Manifest {
  const { cpu, memory, max } = service.instances;
  const metric = (resource: string, share: number | undefined): MetricSpec[] =>
    share === undefined
      ? []
      : [
          {
            type: 'Resource',
            resource: { name: resource, target: { type: 'Utilization', averageUtilization: share } },
          },
        ];
  return manifest('autoscaling/v2 HorizontalPodAutoscaler', name, about, {
    spec: {
      scaleTargetRef: {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        name: namesOf(app.name).service(service.name),
      },
      minReplicas: count,
      maxReplicas: max,
      metrics: [...metric('cpu', cpu), ...metric('memory', memory)],
      ...(isBeingReleased === true ? { behavior: { scaleDown: { selectPolicy: 'Disabled' } } } : {}),
    },
  });
}
