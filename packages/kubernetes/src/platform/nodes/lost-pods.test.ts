import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { App } from '@holdfast/spec';
import { labelsOf } from '../objects/names.ts';
import { lostNodes, unreachableNodes, type Node, type Pod } from '../observe/kinds.ts';
import { asUnreachable, lostPodSteps } from './lost-pods.ts';
import { NO_VERDICTS } from './node-verdicts.ts';
import { podsToWithdraw, readyOnlyServices, sliceWithdrawal } from './withdrawals.ts';

const app = {
  services: [
    { name: 'web' },
    { name: 'cron', strategy: 'recreate' },
    { name: 'login', stateful: { nodeTimeout: 20_000 } },
  ],
} as unknown as App;

function pod(part: string, nodeName: string, { owner = 'ReplicaSet', spec = {}, status = {} } = {}): Pod {
  const service = app.services.find(({ name }) => name === part)?.name;
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: `${part}-${nodeName}`,
      labels: labelsOf('shop', part, service),
      ownerReferences: [{ apiVersion: 'apps/v1', kind: owner, name: part, uid: '' }],
    },
    spec: {
      nodeName,
      tolerations: [{ key: 'node.kubernetes.io/unreachable', tolerationSeconds: 5 }],
      ...spec,
    },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }], ...status },
  };
}

/** The steps when node b is dead, and has been silent for this many seconds. */
function stepsAfter(seconds: number, ...pods: Pod[]): string[] {
  const nodes = { ...NO_VERDICTS, silent: new Map([['b', seconds * 1_000]]), dead: new Set(['b']) };
  const { steps } = lostPodSteps({ app, pods, nodes });
  return [
    ...podsToWithdraw(pods, nodes.silent).map(({ metadata }) => `patch ${metadata.name}`),
    ...steps.map((step) => `${step.kind} ${'ref' in step ? step.ref.name : ''}`),
  ];
}

test('silence alone deletes nothing, however long it lasts', () => {
  const pods = [pod('web', 'a'), pod('web', 'b'), pod('login', 'b', { status: { phase: 'Pending' } })];
  const nodes = { ...NO_VERDICTS, silent: new Map([['b', 600_000]]) };
  assert.deepEqual(lostPodSteps({ app, pods, nodes }).steps, []);
  const node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: 'b' },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  } as Node;
  assert.deepEqual([...unreachableNodes(asUnreachable([node], nodes))], ['b']);
  assert.deepEqual([...lostNodes(asUnreachable([node], nodes))], []);
  assert.deepEqual([...lostNodes(asUnreachable([node], { ...nodes, dead: new Set(['b']) }))], ['b']);
});

test("another App's pod does not stand in for the last one", () => {
  const other = pod('web', 'a');
  const pods = [
    { ...other, metadata: { ...other.metadata, labels: labelsOf('blog', 'web', 'web') } },
    pod('web', 'b'),
  ];
  assert.deepEqual(podsToWithdraw(pods, new Set(['b'])), []);
});

test('a router or a stateless instance is withdrawn and replaced at once', () => {
  for (const part of ['router', 'web'])
    assert.deepEqual(stepsAfter(3, pod(part, 'a'), pod(part, 'b')), [`patch ${part}-b`, `delete ${part}-b`]);
});

test('a stateful instance is withdrawn at once, and replaced after its nodeTimeout', () => {
  const pods = [pod('login', 'a'), pod('login', 'b')];
  assert.deepEqual(stepsAfter(19, ...pods), ['patch login-b']);
  assert.deepEqual(stepsAfter(20, ...pods), ['patch login-b', 'delete login-b']);
});

test('the last ready pod of a part is not withdrawn, and is waited for', () => {
  const pods = [pod('router', 'a'), pod('web', 'a', { status: { conditions: [] } }), pod('web', 'b')];
  assert.deepEqual(stepsAfter(9, ...pods), []);
  assert.deepEqual(stepsAfter(10, ...pods), ['delete web-b']);
});

test('a replacement that was scheduled onto the silent node is requested again', () => {
  const pending = pod('login', 'b', { status: { phase: 'Pending', conditions: [] } });
  assert.deepEqual(stepsAfter(3, pending), ['delete login-b']);
});

test('a pod with a volume, an identity or a toleration of its own is only withdrawn', () => {
  for (const more of [
    { owner: 'StatefulSet' },
    { spec: { volumes: [{ persistentVolumeClaim: { claimName: 'files' } }] } },
    { spec: { tolerations: [{ key: 'node.kubernetes.io/unreachable' }] } },
  ])
    assert.deepEqual(stepsAfter(100, pod('web', 'a'), pod('web', 'b', more)), ['patch web-b']);
});

test('a service that must not run twice gets no replacement while its pod may be running', () => {
  assert.deepEqual(stepsAfter(100, pod('cron', 'b')), []);
});

test("a withdrawn pod is marked in the slices that still lead to it, unless their Service wants unready pods or is not Holdfast's", () => {
  const object = (name: string, more: object) => ({
    apiVersion: 'v1',
    kind: '',
    metadata: { namespace: 'team', name },
    ...more,
  });
  const services = new Set(
    readyOnlyServices([object('web', {}), object('peers', { spec: { publishNotReadyAddresses: true } })]),
  );
  const endpoint = (uid: string, ready: boolean) => ({
    addresses: [uid],
    targetRef: { uid },
    conditions: { ready, serving: ready },
  });
  const patchOf = (service: string, ready: boolean): unknown => {
    const metadata = {
      namespace: 'team',
      name: 'slice',
      resourceVersion: '7',
      labels: { 'kubernetes.io/service-name': service },
    };
    const slice = {
      ...object('', {}),
      metadata,
      addressType: 'IPv4',
      endpoints: [endpoint('a', true), endpoint('b', ready)],
    };
    return sliceWithdrawal(slice, services, [{ ...pod('web', 'b'), metadata: { name: 'web-b', uid: 'b' } }]);
  };
  assert.deepEqual(patchOf('web', true), {
    metadata: { resourceVersion: '7' },
    endpoints: [endpoint('a', true), endpoint('b', false)],
  });
  assert.deepEqual(
    [patchOf('web', false), patchOf('peers', true), patchOf('other', true)],
    [undefined, undefined, undefined],
  );
});
