import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PodSpec } from 'kubernetes-types/core/v1.js';
import { valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { ClusterView, type ResourceKind } from '../cluster-view.ts';
import { labelsOf } from '../objects/names.ts';
import type { PersistentVolumeClaim } from '../observe/kinds.ts';
import { AGENT_LABEL, agentName } from './agent-job.ts';
import { claimChanges } from './claim-changes.ts';
import { planAgents, stoppedServices, type AgentsPlan } from './plan-agents.ts';
import { changedOwners } from './volume-claims.ts';
import {
  changeProblems,
  oneNodeVolumes,
  oneNodeWarnings,
  sharingProblems,
  type Storage,
} from './volume-problems.ts';

const REF = { namespace: 'shop', name: 'blog' };
const OWNER = { apiVersion: 'holdfast.dev/v1alpha1', kind: 'App', name: 'blog', uid: 'app' };
const ALONE = { instances: { min: 1, max: 1 }, strategy: 'recreate' };
const AGENT = agentName('blog', 'request.a');

function blog(service: object = {}, volume: object = {}): App {
  const web = { image: 'web', volumes: { files: { path: '/files', ...volume } }, ...service };
  return appFromData({ name: 'blog', services: { web } });
}

function object(
  kind: string,
  name: string,
  fields: object = {},
  labels = labelsOf('blog', 'other'),
): KubeObject {
  return { apiVersion: 'v1', kind, metadata: { name, namespace: 'shop', labels }, ...fields };
}

function claim(name: string, accessMode = 'ReadWriteOnce', storage = '1Gi'): PersistentVolumeClaim {
  const spec = { accessModes: [accessMode], storageClassName: 'disk', resources: { requests: { storage } } };
  return object('PersistentVolumeClaim', name, { spec, status: { phase: 'Bound' } });
}

function storage(...claims: PersistentVolumeClaim[]): Storage {
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  const disk = { ...object('StorageClass', ''), metadata: { name: 'disk', annotations } };
  const nfs = object('StorageClass', 'nfs', { provisioner: 'nfs.csi.k8s.io' });
  return { claims, classes: [{ ...disk, provisioner: 'ebs.csi.aws.com', allowVolumeExpansion: true }, nfs] };
}

test('a shared volume of a class for one node keeps its pods there, and the warning names a better class', () => {
  assert.deepEqual([oneNodeVolumes(blog(), storage()), sharingProblems(blog(), storage())], [['files'], []]);
  assert.match(
    oneNodeWarnings(blog(), storage()).join(),
    /of web run on one node.*drained or lost.*perhaps nfs$/,
  );
  for (const app of [blog({}, { storageClass: 'nfs' }), blog({}, { perInstance: true }), blog(ALONE)])
    assert.deepEqual(oneNodeWarnings(app, storage()), []);
});

test('an existing claim decides how a volume can be shared, whatever its class', () => {
  const existing = (mode: string): Storage => storage(claim('blog-volume-files', mode));
  assert.deepEqual(oneNodeVolumes(blog(), existing('ReadWriteMany')), []);
  assert.deepEqual(oneNodeVolumes(blog({}, { storageClass: 'nfs' }), existing('ReadWriteOnce')), ['files']);
  assert.match(
    sharingProblems(blog(), existing('ReadWriteOncePod')).join(),
    /was created with ReadWriteOncePod, which cannot be changed/,
  );
});

test("every instance's claim grows, and none shrinks or changes its class", () => {
  const present = storage(
    ...['volume-files-blog-web-1', 'volume-files-blog-web-12', 'volume-files-blog-web-x-1'].map((name) =>
      claim(name),
    ),
  );
  const own = (volume: object): App => blog({}, { perInstance: true, ...volume });
  assert.deepEqual(
    claimChanges(own({ size: '2Gi' }), present).map(({ name }) => name),
    ['volume-files-blog-web-1', 'volume-files-blog-web-12'],
  );
  assert.deepEqual(changeProblems(own({ size: '512Mi' }), present), [
    'services.web.volumes.files.size is 512Mi, but the volume has 1Gi and never shrinks. Write size: 1Gi',
  ]);
  assert.match(
    changeProblems(own({ storageClass: 'nfs' }), present).join(),
    /created with disk, which cannot be changed/,
  );
});

test("only delete-data ties a volume to the App, and never the backups' or the database's claim", () => {
  const free = claim('blog-volume-removed');
  const ownerReferences = changedOwners(free, OWNER, true) ?? assert.fail();
  const tied = { ...free, metadata: { ...free.metadata, ownerReferences } };
  assert.deepEqual(
    [changedOwners(free, OWNER, false), changedOwners(tied, OWNER, true), changedOwners(tied, OWNER, false)],
    [undefined, undefined, []],
  );
  for (const name of ['blog-backup', 'data-blog-database-0'])
    assert.equal(changedOwners(claim(name), OWNER, true), undefined);
});

function viewOf(request: object, ...objects: KubeObject[]): ClusterView {
  const data = {
    'request.a': JSON.stringify({ expires: 10, purpose: 'snapshot', volume: 'files', ...request }),
  };
  const all = [object('ConfigMap', 'blog-backup', { data }), claim('blog-volume-files'), ...objects];
  return new ClusterView(Map.groupBy(all, ({ kind }) => kind as ResourceKind));
}

function planFor(app: App, view: ClusterView, now = 0): AgentsPlan {
  return planAgents({
    ...REF,
    app,
    view,
    now,
    owner: OWNER,
    images: { holdfast: 'h', database: 'd', pullPolicy: 'Never' },
  });
}

function podOf({ create }: AgentsPlan): PodSpec {
  return valueAt(create.get('request.a')?.at(-1), 'spec', 'template', 'spec') as PodSpec;
}

function podOn(nodeName: string, name: string, labels: Record<string, string>): KubeObject {
  const volumes = [{ persistentVolumeClaim: { claimName: 'blog-volume-files' } }];
  const status = { podIP: '10.0.0.1', conditions: [{ type: 'Ready', status: 'True' }] };
  return object('Pod', name, { spec: { nodeName, volumes }, status }, labels);
}

const instanceOn = (node: string): KubeObject => podOn(node, 'web-1', labelsOf('blog', 'web', 'web'));
const agentLabels = { ...labelsOf('blog', 'volume-agent'), [AGENT_LABEL]: AGENT };
const withMetadata = (one: KubeObject, more: Partial<KubeObject['metadata']>): KubeObject => ({
  ...one,
  metadata: { ...one.metadata, ...more },
});
const jobWith = (uid: string): KubeObject => withMetadata(object('Job', AGENT, {}, agentLabels), { uid });
const AGENT_POD = withMetadata(podOn('node-1', 'agent', agentLabels), {
  ownerReferences: [{ apiVersion: 'batch/v1', kind: 'Job', name: AGENT, uid: 'first' }],
});
const RUNNING = [jobWith('first'), AGENT_POD];
const LEAVING = withMetadata(AGENT_POD, { deletionTimestamp: '2026-01-01T00:00:00Z' });

test('a Job whose pod is evicted is replaced once, and not again while that pod ends', () => {
  const removed = (uid: string): number => planFor(blog(), viewOf({}, jobWith(uid), LEAVING)).remove.length;
  assert.deepEqual([removed('first'), removed('second')], [1, 0]);
});

test('an agent starts on the node that its volume is attached to, and gives way when the instance moves', () => {
  assert.equal(podOf(planFor(blog(ALONE), viewOf({}, instanceOn('node-1')))).nodeName, 'node-1');
  const removed = (request: object, node: string): number =>
    planFor(blog(ALONE), viewOf(request, instanceOn(node), ...RUNNING)).remove.length;
  assert.deepEqual(
    [removed({}, 'node-1'), removed({}, 'node-2'), removed({ purpose: 'restore' }, 'node-2')],
    [0, 1, 0],
  );
});

test("a snapshot's agent is deleted with the pod that holds its volume to a node, and never follows a leaving agent", () => {
  const ownerOf = (app: App, ...objects: KubeObject[]): unknown =>
    planFor(app, viewOf({}, ...objects))
      .create.get('request.a')
      ?.at(-1)?.metadata.ownerReferences?.[0]?.kind;
  assert.deepEqual(
    [instanceOn('node-1'), AGENT_POD, LEAVING].map((pod) => ownerOf(blog(ALONE), pod)),
    ['Pod', 'App', undefined],
  );
});

test('a volume that only its agent has mounted is reported as unused', () => {
  const unused = (...objects: KubeObject[]): unknown =>
    planFor(blog(ALONE), viewOf({}, ...RUNNING, ...objects)).responses.unused;
  assert.deepEqual([unused(), unused(instanceOn('node-1'))], [['files'], []]);
});

test("a full node's rejection of an agent is the reason that the backup pod gets", () => {
  const status = { phase: 'Failed', reason: 'OutOfcpu', message: "Node didn't have enough resource: cpu" };
  const rejected = { ...AGENT_POD, status };
  const { responses } = planFor(blog(), viewOf({}, jobWith('first'), rejected));
  assert.deepEqual(responses.requests['request.a'], {
    isReady: false,
    problem: `pod agent: OutOfcpu: ${status.message}`,
  });
});

test('an agent that the kubelet has killed is replaced, and one that has failed stays', () => {
  const removed = (terminated: object): number => {
    const status = { phase: 'Failed', containerStatuses: [{ name: 'agent', state: { terminated } }] };
    const ended = { ...AGENT_POD, status };
    return planFor(blog(), viewOf({}, jobWith('first'), ended)).remove.length;
  };
  const ends = [{ exitCode: 137 }, { exitCode: 137, reason: 'OOMKilled' }, { exitCode: 1 }];
  assert.deepEqual(ends.map(removed), [1, 0, 0]);
});

test('an agent on a lost node is replaced', () => {
  const { remove, responses } = planFor(blog(), viewOf({}, object('Node', 'node-1'), ...RUNNING));
  assert.deepEqual([remove.length, responses.requests['request.a']?.isReady], [1, false]);
});

test("an agent has the service's user, is root only where the service is, and gets no API token", () => {
  const userOf = (service: object, request = {}): unknown[] => {
    const { containers, securityContext, automountServiceAccountToken } = podOf(
      planFor(blog(service), viewOf(request)),
    );
    const { runAsUser, capabilities } = containers[0]?.securityContext ?? {};
    assert.equal(automountServiceAccountToken, false);
    return [runAsUser, securityContext?.fsGroup, capabilities?.add];
  };
  assert.deepEqual(userOf({ user: 33, serviceAccount: 'cloud' }, { owner: 5 }), [33, 33, undefined]);
  assert.deepEqual(userOf({}, { owner: 5 }), [5, 10_001, undefined]);
  assert.deepEqual(userOf({ runAsRoot: true }), [0, 10_001, ['DAC_OVERRIDE']]);
  assert.deepEqual(planFor(blog(), viewOf({ owner: 0 })).expired, ['request.a']);
});

test("a restore creates an instance's missing claim, and a snapshot never does", () => {
  const created = (purpose: string): string[] | undefined =>
    planFor(blog({}, { perInstance: true }), viewOf({ purpose, volume: 'files.2' }))
      .create.get('request.a')
      ?.map(({ metadata }) => metadata.name);
  assert.deepEqual([created('restore'), created('snapshot')], [['volume-files-blog-web-2', AGENT], [AGENT]]);
});

test('the requests of a process that was killed expire, which ends its agent and starts its services', () => {
  const { remove, expired } = planFor(blog(), viewOf({}, ...RUNNING), 11);
  assert.deepEqual([remove.length, expired], [1, ['request.a']]);
  const view = viewOf({ purpose: 'stop', services: ['web'] }, instanceOn('node-1'));
  assert.equal(planFor(blog(), view).responses.requests['request.a']?.isReady, false);
  assert.deepEqual([stoppedServices(view, REF, 9), stoppedServices(view, REF, 11)], [['web'], []]);
});
