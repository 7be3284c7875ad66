/** The objects of one service: Deployment or StatefulSet, Services, PodDisruptionBudget, HorizontalPodAutoscaler. Pure. */
import type { DeploymentStrategy } from 'kubernetes-types/apps/v1.js';
import type { MetricSpec } from 'kubernetes-types/autoscaling/v2.js';
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.js';
import { defined, nonEmpty } from '@holdfast/base';
import { kubernetesRevisionHash, withSortedKeys } from '@holdfast/engine/platform';
import { hasSqlProxy, isRouted, portsOf, type Service } from '@holdfast/spec';
import { hostEntries } from './host-names.ts';
import { seconds } from './container-settings.ts';
import {
  disruptionBudget,
  manifest,
  type ManifestMeta,
  type Manifest,
  type DesiredObject,
} from './manifest.ts';
import { ANNOTATIONS, labelsOf, namesOf, selectorOf, CANARY_LABEL, canaryName } from './names.ts';
import { proxyVariables, serviceEnvironment } from './service-environment.ts';
import { claimTemplates } from './service-mounts.ts';
import { instancePod, type InstancePodInput } from './service-pod.ts';
import { withStrategy } from './recreate.ts';
import { workloadKind } from './workload-kind.ts';

export interface ServiceInput extends InstancePodInput {
  readonly count: number;
  /** A digest of its secret values, its manual restart count and the pull secrets. */
  readonly revision: string;
  /** Whether the pods of two versions run side by side. */
  readonly hasCanary?: boolean;
  /** Replaces the revision hash, for the copy that a drill runs. */
  readonly hash?: string;
  /** The deployed pod template for this revision hash, which is reused until the service itself changes. */
  readonly kept?: PodTemplateSpec;
  /** Whether its Deployment or StatefulSet exists. */
  readonly exists: boolean;
  /** Nothing of the application is to run, so not even an autoscaler may start pods. */
  readonly isIdle?: boolean;
  /** It has no replicas only until another version has stopped. */
  readonly awaitsOldVersion?: boolean;
  /** One pod of its revision must be ready before a second one starts. */
  readonly awaitsFirstPod?: boolean;
  readonly namespace: string;
  readonly owner: ManifestMeta['owner'];
  /** Whether per-instance volumes are deleted with the App. */
  readonly deleteData?: boolean;
  /** Whether a release is in progress, during which the autoscaler must not scale down. */
  readonly isBeingReleased?: boolean;
}

/** How long a release may stall beyond `health.start` before it is rolled back, in ms. */
export const RELEASE_MARGIN = 30_000;
/** A worker has no probes, so it counts as available after running for this many seconds. */
const WORKER_MIN_READY_SECONDS = 1;

/**
 * Returns the service's revision hash. It leaves out `ROUTER_URL`, the parts of `DATABASE_URL` and the SQL proxy, which are derived
 * from other values: pods that lack them get them with the service's next change.
 */
export function revisionHashOf({ app, service, revision }: Omit<ServiceInput, 'kept'>): string {
  const hosts = hostEntries(app, service).map(({ target, names }) => ({
    name: `hosts ${target}`,
    value: names.join(),
  }));
  const variables = [...serviceEnvironment(app, service), ...proxyVariables(app, service), ...hosts];
  return kubernetesRevisionHash(service, variables, revision);
}

export function serviceObjects(input: ServiceInput): DesiredObject[] {
  const { app, service } = input;
  const about = aboutOf(input);
  const name = namesOf(app.name).service(service.name);
  const selector = selectorOf(app.name, service.name, service.name);
  const objects = [
    workload(input, service.name, {}),
    ...internalService(service, name, about, selector),
    ...publishedService(input, about, selector),
    disruptionBudget(name, about, selector),
    ...(isScaledByLoad(service) && input.isIdle !== true ? [autoscaler(input, name, about)] : []),
  ];
  return objects.map((object) => ({ phase: 'services', part: service.name, manifest: object }));
}

/** Its pods have the service's labels too, so they share its Service, its NetworkPolicies and its disruption budget. */
export function canaryDeployment(input: ServiceInput): DesiredObject {
  const { name } = input.service;
  // No autoscaler owns its replica count.
  return {
    phase: 'services',
    part: name,
    manifest: workload({ ...input, exists: false }, canaryName(name), { [CANARY_LABEL]: 'true' }),
  };
}

function withLabels(pod: PodTemplateSpec, labels: Readonly<Record<string, string>>): PodTemplateSpec {
  return { ...pod, metadata: { ...pod.metadata, labels: { ...pod.metadata?.labels, ...labels } } };
}

/**
 * The routers find an HTTP service's instances through a headless Service. Any other gets a cluster IP, because clients such
 * as Redis libraries resolve a name only once.
 */
function internalService(
  service: Service,
  name: string,
  about: ManifestMeta,
  selector: Record<string, string>,
): Manifest[] {
  const ports = portsOf(service).map((one) => ({
    name: one.name,
    port: one.port,
    protocol: 'TCP',
    targetPort: one.name,
  }));
  if (ports.length === 0) return [];
  return [
    manifest('v1 Service', name, about, {
      spec: { ...(isRouted(service) ? { clusterIP: 'None' } : {}), selector, ports },
    }),
  ];
}

/** The node ports that Kubernetes allows by default. */
const NODE_PORTS = { least: 30_000, most: 32_767 };

/** Published ports are exposed in the same way as the routers. */
function publishedService(
  { app, service }: ServiceInput,
  about: ManifestMeta,
  selector: Record<string, string>,
): Manifest[] {
  const { service: type } = app.router;
  const ports = portsOf(service).flatMap(({ name, publish: port }) => {
    if (port === undefined) return [];
    const isNodePort = type === 'NodePort' && port >= NODE_PORTS.least && port <= NODE_PORTS.most;
    return [{ name, port, protocol: 'TCP', targetPort: name, ...(isNodePort ? { nodePort: port } : {}) }];
  });
  if (ports.length === 0) return [];
  return [
    manifest('v1 Service', namesOf(app.name).published(service.name), about, {
      spec: { type, selector, ports },
    }),
  ];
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

function workload(input: ServiceInput, part: string, labels: Readonly<Record<string, string>>): Manifest {
  const { app, service, count, exists, deleteData } = input;
  const name = namesOf(app.name).service(part);
  const selector = { matchLabels: { ...selectorOf(app.name, service.name, service.name), ...labels } };
  const hash = input.hash ?? revisionHashOf(input);
  const template = input.kept ?? withSortedKeys(withLabels(instancePod(input, hash), labels));
  const about = {
    ...aboutOf(input),
    annotations: { [ANNOTATIONS.template]: hash, [ANNOTATIONS.pod]: JSON.stringify(template) },
  };
  const common = {
    // Once the workload exists, the autoscaler owns its replica count.
    ...(exists && isScaledByLoad(service) && input.isIdle !== true ? {} : { replicas: count }),
    revisionHistoryLimit: 3,
    ...(service.isWorker ? { minReadySeconds: WORKER_MIN_READY_SECONDS } : {}),
  };
  if (workloadKind(service) === 'Deployment')
    return manifest(
      'apps/v1 Deployment',
      name,
      { ...about, annotations: { ...about.annotations, ...surgeAnnotation(input) } },
      {
        spec: {
          ...common,
          ...pausedWhileWaiting(input),
          progressDeadlineSeconds: progressDeadline(service),
          selector,
          strategy: strategyOf(input),
          template,
        },
      },
    );
  return manifest('apps/v1 StatefulSet', name, about, {
    spec: {
      ...common,
      serviceName: name,
      // Instances are numbered as on a machine, so a backup of their volumes fits both platforms.
      ordinals: { start: 1 },
      // With `OrderedReady`, a pod that never became ready would not be replaced by a fixed one (kubernetes#67250).
      podManagementPolicy: 'Parallel',
      persistentVolumeClaimRetentionPolicy: {
        whenDeleted: deleteData === true ? 'Delete' : 'Retain',
        whenScaled: 'Retain',
      },
      selector,
      template: withStrategy(template, service),
      ...defined({ volumeClaimTemplates: nonEmpty(claimTemplates(app, service)) }),
    },
  });
}

/** Returns how long a release may make no progress before it is rolled back, in seconds. */
export function progressDeadline({ health }: Service): number {
  return seconds(health.start + RELEASE_MARGIN);
}

/** Kubernetes would count the rollout as complete without any pod, and would then never apply its progress deadline. */
function pausedWhileWaiting({ awaitsOldVersion }: ServiceInput): { paused?: true } {
  return awaitsOldVersion === true ? { paused: true } : {};
}

function strategyOf(input: ServiceInput): DeploymentStrategy {
  const usual = startsTogether(input) ? SMALL_SURGE : '25%';
  const maxSurge = input.awaitsFirstPod === true ? 1 : usual;
  return { type: 'RollingUpdate', rollingUpdate: { maxSurge, maxUnavailable: 0 } };
}

/** A release starts up to this many pods of a small service together, because each wave costs several seconds. */
const SMALL_SURGE = 3;

/**
 * The old pods of a stateful service would drain together, and share the time for that. A worker has no probe that would
 * stop a broken version after its first pod.
 */
function startsTogether({ service }: ServiceInput): boolean {
  const { stateful, isWorker, instances } = service;
  if (stateful !== undefined || isWorker) return false;
  return instances.max <= 4 * SMALL_SURGE;
}

/** Nothing reads this annotation, but the applied hash of existing Deployments covers it. */
function surgeAnnotation(input: ServiceInput): Record<string, string> {
  return startsTogether(input) ? { [ANNOTATIONS.surge]: String(SMALL_SURGE) } : {};
}

function autoscaler(input: ServiceInput, name: string, about: ManifestMeta): Manifest {
  const { app, service, count, isBeingReleased, hasCanary } = input;
  const { cpu, memory, max } = service.instances;
  // The autoscaler adds up both versions. They share their CPU load, but their memory would count twice.
  const scaleUp =
    hasCanary === true && memory !== undefined ? { scaleUp: { selectPolicy: 'Disabled' } } : undefined;
  const metric = (resource: string, share: number | undefined): MetricSpec[] => {
    if (share === undefined) return [];
    const source = { name: resource, target: { type: 'Utilization', averageUtilization: share } };
    // A metric of the whole pod would add the proxy's use and requests to the service's.
    return hasSqlProxy(app, service)
      ? [{ type: 'ContainerResource', containerResource: { ...source, container: service.name } }]
      : [{ type: 'Resource', resource: source }];
  };
  return manifest('autoscaling/v2 HorizontalPodAutoscaler', name, about, {
    spec: {
      scaleTargetRef: {
        apiVersion: 'apps/v1',
        kind: workloadKind(service),
        name: namesOf(app.name).service(service.name),
      },
      minReplicas: count,
      maxReplicas: max,
      metrics: [...metric('cpu', cpu), ...metric('memory', memory)],
      ...(isBeingReleased === true || scaleUp
        ? { behavior: { ...scaleUp, scaleDown: { selectPolicy: 'Disabled' } } }
        : {}),
    },
  });
}
