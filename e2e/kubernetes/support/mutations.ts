/** Mutates workloads and pods as GKE Autopilot, Kyverno and Istio do, and counts what the controller writes under that. */
import assert from 'node:assert/strict';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import type { Deployment, Pod } from '@holdfast/kubernetes/drills';
import { changeOnAdmission } from './admission.ts';
import { auditLog, isWrite } from './audit.ts';
import type { Community } from './community.ts';
import { CONTROLLER_USER } from './controllers.ts';
import type { Holdfast } from './holdfast.ts';

/** The least that a container may ask for, as Autopilot has it. */
export const LEAST_CPU = '120m';

interface Container {
  readonly name: string;
  readonly image: string;
  readonly resources?: { readonly requests?: { readonly cpu?: string } };
}

interface PodSpec {
  readonly containers: readonly Container[];
  readonly initContainers?: readonly object[];
}

type Workload = Deployment & { readonly spec: { readonly template: { readonly spec: PodSpec } } };

/** Raises requests, takes another pull policy and a shorter grace, and adds a label and a toleration. */
function policed(spec: PodSpec): PodSpec {
  const containers = spec.containers.map((container) => ({
    ...container,
    imagePullPolicy: 'IfNotPresent',
    resources: { ...container.resources, requests: { ...container.resources?.requests, cpu: LEAST_CPU } },
  }));
  const tolerations = [{ key: 'arch', operator: 'Equal', value: 'amd64', effect: 'NoSchedule' }];
  return { ...spec, containers, tolerations, terminationGracePeriodSeconds: 25 } as PodSpec;
}

function changed(object: KubeObject): object {
  if (object.kind === 'Pod') return meshed(object as Pod & { readonly spec: PodSpec });
  const { spec, metadata } = object as Workload;
  const template = { ...spec.template, spec: policed(spec.template.spec) };
  const labels = { ...metadata.labels, team: 'shop', 'app.kubernetes.io/managed-by': 'platform' };
  return { ...object, metadata: { ...metadata, labels }, spec: { ...spec, template } };
}

/** With a sidecar, as of a service mesh. */
function meshed(pod: Pod & { readonly spec: PodSpec }): object {
  const { initContainers = [], containers } = pod.spec;
  const isService = pod.metadata.labels?.['holdfast.dev/service'] !== undefined;
  if (!isService || initContainers.some((container) => 'name' in container && container.name === 'mesh'))
    return pod;
  const [first = assert.fail('a pod without a container')] = containers;
  const mesh = {
    name: 'mesh',
    image: first.image,
    command: ['sleep', 'infinity'],
    restartPolicy: 'Always',
    resources: { requests: { cpu: '10m', memory: '16Mi' } },
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  return { ...pod, spec: { ...pod.spec, initContainers: [mesh, ...initContainers] } };
}

export function mutateWorkloads(holdfast: Holdfast, namespace: string): Promise<AsyncDisposable> {
  const rule = { apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'] };
  return changeOnAdmission(holdfast, {
    name: 'policy',
    namespace,
    rules: [
      { ...rule, apiGroups: ['apps'], resources: ['deployments', 'statefulsets'] },
      { ...rule, apiGroups: [''], operations: ['CREATE'], resources: ['pods'] },
    ],
    change: changed,
  });
}

export async function workloadOf(
  app: Community,
  kind: 'Deployment' | 'StatefulSet',
  name: string,
): Promise<Workload> {
  return (await app.get<Workload>(RESOURCE_TYPES[kind], name)) ?? assert.fail(`no ${name}`);
}

export function cpuOf({ spec }: Workload): string | undefined {
  return spec.template.spec.containers[0]?.resources?.requests?.cpu;
}

/** How often the controller has written a workload. */
export async function writesOf({ cluster, namespace }: Community, name: string): Promise<number> {
  return (await auditLog(cluster)).filter(
    (request) =>
      request.user === CONTROLLER_USER &&
      request.namespace === namespace &&
      request.name === name &&
      ['deployments', 'statefulsets'].includes(request.resource) &&
      isWrite(request),
  ).length;
}
