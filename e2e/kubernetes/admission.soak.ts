/**
 * Under admission webhooks that mutate objects, as GKE Autopilot, Kyverno and Istio do, an application becomes Ready
 * and is then left alone.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import type { Deployment, Pod } from '@holdfast/kubernetes/drills';
import { changeOnAdmission } from './support/admission.ts';
import { auditLog, isWrite } from './support/audit.ts';
import { Community } from './support/community.ts';
import { CONTROLLER_USER, killController, someLeader } from './support/controllers.ts';
import { migrationsWithMembers } from './support/example.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { logInsWork } from './support/members.ts';

const NAMESPACE = 'admission';
/** The least that a container may ask for, as Autopilot has it. */
const LEAST_CPU = '120m';
const REACTION = 60_000;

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

describe('an application that admission controllers mutate', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: Community;
  before(async () => {
    holdfast = resources.use(await startHoldfast());
    app = resources.use(await Community.in(holdfast, NAMESPACE, await migrationsWithMembers()));
    const rule = { apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'] };
    const admission = await changeOnAdmission(holdfast, {
      name: 'policy',
      namespace: NAMESPACE,
      rules: [
        { ...rule, apiGroups: ['apps'], resources: ['deployments', 'statefulsets'] },
        { ...rule, apiGroups: [''], operations: ['CREATE'], resources: ['pods'] },
      ],
      change: changed,
    });
    resources.use(admission);
    await app.apply();
  });
  after(() => resources.disposeAsync());

  const workload = async (kind: 'Deployment' | 'StatefulSet', name: string): Promise<Workload> =>
    (await app.get<Workload>(RESOURCE_TYPES[kind], name)) ?? assert.fail(`no ${name}`);
  const cpuOf = ({ spec }: Workload): string | undefined =>
    spec.template.spec.containers[0]?.resources?.requests?.cpu;
  /** How often the controller has written an object. */
  const writes = async (name: string): Promise<number> =>
    (await auditLog(holdfast.cluster)).filter(
      (request) =>
        request.user === CONTROLLER_USER &&
        request.namespace === NAMESPACE &&
        request.name === name &&
        ['deployments', 'statefulsets'].includes(request.resource) &&
        isWrite(request),
    ).length;

  it('becomes Ready with all mutations, and works', async () => {
    await app.ready();
    await logInsWork(await app.url());
    assert.equal(cpuOf(await workload('Deployment', 'community-login')), LEAST_CPU);
    assert.equal(cpuOf(await workload('StatefulSet', 'community-database')), LEAST_CPU);
    const pod = await app.readyPod('login');
    assert.match(JSON.stringify(pod.spec), /"mesh"/);
  });

  it('is released, and only what the release changes is written', async () => {
    const before = await writes('community-database');
    await app.apply(({ services }) => Object.assign(services.login.env, { RELEASE: { value: '2' } }));
    await app.ready();
    assert.match(JSON.stringify((await workload('Deployment', 'community-login')).spec), /RELEASE/);
    assert.equal(await writes('community-database'), before);
  });

  it('is left alone by another controller, which repairs only manual changes', async () => {
    const names = ['community-login', 'community-router', 'community-database'];
    const before = await Promise.all(names.map(writes));
    await killController(holdfast, await someLeader(holdfast));
    const ref = { namespace: NAMESPACE, name: 'community-community' };
    await app.client.mergePatch(RESOURCE_TYPES.Deployment, ref, { spec: { revisionHistoryLimit: 9 } });
    await app.until('it is mended', REACTION, async () => {
      const { spec } = await workload('Deployment', ref.name);
      return (spec as unknown as { revisionHistoryLimit: number }).revisionHistoryLimit === 3;
    });
    await app.ready();
    assert.deepEqual(await Promise.all(names.map(writes)), before);
    assert.equal(cpuOf(await workload('Deployment', ref.name)), LEAST_CPU);
  });
});
