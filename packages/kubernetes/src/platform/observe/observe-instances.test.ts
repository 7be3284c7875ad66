import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceObservation } from '@holdfast/engine/platform';
import { appFromData } from '@holdfast/spec/parse';
import type { ContainerState, Pod } from './kinds.ts';
import { observeInstances } from './observe-instances.ts';

const APP = appFromData({ name: 'shop', services: { web: { image: 'web:1' } } });
const AT = '2026-01-01T00:00:00Z';

type Container = NonNullable<NonNullable<Pod['status']>['containerStatuses']>[number];

interface Case {
  readonly metadata?: Partial<Pod['metadata']>;
  readonly status?: Pod['status'];
  readonly node?: string;
  readonly web?: Partial<Container>;
  readonly ready?: boolean;
}

function pod({ metadata = {}, status = {}, node = 'one', web = {}, ready = false }: Case = {}): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: 'shop-web-1',
      namespace: 'team',
      uid: 'uid1',
      labels: { 'holdfast.dev/app': 'shop', 'holdfast.dev/service': 'web' },
      annotations: { 'holdfast.dev/template': 't1' },
      creationTimestamp: AT,
      ...metadata,
    },
    spec: {
      nodeName: node,
      containers: [
        {
          name: 'web',
          image: 'web:1',
          startupProbe: { periodSeconds: 1, failureThreshold: 30, terminationGracePeriodSeconds: 15 },
        },
      ],
    },
    status: {
      phase: 'Running',
      podIP: '10.0.0.7',
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: AT }],
      containerStatuses: [{ name: 'web', ready, started: ready, restartCount: 0, ...web }],
      ...status,
    },
  };
}

function seen(given: Case, silent: readonly string[] = []): InstanceObservation | undefined {
  return observeInstances({ app: APP, pods: [pod(given)], silent: new Set(silent), users: {} })[0];
}

const LEAVES = { deletionTimestamp: '2026-01-01T00:01:00Z', deletionGracePeriodSeconds: 45 };

test('a ready pod is an instance with the pod’s revision hash, address and run id', () => {
  const { id, service, template, incarnation, state, host, port, node, failed } = seen({ ready: true }) ?? {};
  assert.deepEqual([id, service, template, incarnation], ['shop-web-1', 'web', 't1', 'uid1/0']);
  assert.deepEqual([state, host, port, node, failed], ['ready', '10.0.0.7', 8080, 'one', false]);
});

test('an instance that was never ready is starting, and one that was is unready and may still hold sessions', () => {
  assert.equal(seen({})?.state, 'starting');
  assert.equal(seen({ web: { started: true } })?.state, 'unready');
});

test('a worker that exits with 0 after its work has not failed, although Kubernetes backs off', () => {
  const after = (exitCode: number, finishedAt: string, isWorker = true): unknown[] => {
    const lastState = { terminated: { exitCode, startedAt: AT, finishedAt } };
    const waiting = pod({
      web: { restartCount: 3, state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState },
    });
    const spec = isWorker ? { containers: [{ name: 'web', image: 'web:1' }] } : waiting.spec;
    const [instance] = observeInstances({
      app: APP,
      pods: [{ ...waiting, spec }],
      silent: new Set(),
      users: {},
    });
    return [instance?.failed, instance?.failures];
  };
  const later = '2026-01-01T00:00:04Z';
  assert.deepEqual(after(0, later), [false, 0]);
  for (const other of [after(1, later), after(0, AT), after(0, later, false)])
    assert.deepEqual(other, [true, 3]);
});

test('a restarted container is a new run of the same instance', () => {
  assert.equal(seen({ ready: true, web: { restartCount: 2 } })?.incarnation, 'uid1/2');
});

test('a terminating pod is draining from its deletion until its grace period ends', () => {
  const leaving = seen({ metadata: LEAVES, ready: true });
  assert.equal(leaving?.state, 'leaving');
  assert.equal(leaving.leaveBy, Date.parse('2026-01-01T00:01:00Z'));
  assert.equal(leaving.since, Date.parse('2026-01-01T00:00:15Z'));
});

test('a terminating pod is dead once its container has exited or its node is unreachable', () => {
  const ended = { state: { terminated: { exitCode: 0 } } };
  assert.equal(seen({ metadata: LEAVES, web: ended })?.state, 'dead');
  assert.equal(seen({ metadata: LEAVES, ready: true }, ['one'])?.state, 'dead');
  assert.equal(seen({ metadata: LEAVES, ready: true }, ['two'])?.state, 'leaving');
});

test('an unreachable node alone does not make an instance dead', () => {
  const lost = seen({ web: { started: true } }, ['one']);
  assert.deepEqual(
    [lost?.state, lost?.problem, lost?.failed],
    ['unready', 'node one does not answer', false],
  );
});

function crashLoop(terminated: NonNullable<ContainerState['terminated']>): Case {
  const state = { waiting: { reason: 'CrashLoopBackOff' } };
  return { web: { restartCount: 3, state, lastState: { terminated } } };
}

/**
 * Returns a crash-looping container that ran for `lived` seconds, with 30 s to become ready and a 15 s grace period.
 */
function neverReady(lived: number, end: { readonly exitCode: number; readonly message?: string }): Case {
  const finishedAt = new Date(Date.parse(AT) + lived * 1000).toISOString();
  return crashLoop({ ...end, startedAt: AT, finishedAt });
}

const TROUBLES: Readonly<Record<string, [Case, RegExp, boolean, InstanceObservation['state']]>> = {
  'a crash loop': [
    {
      web: {
        restartCount: 4,
        state: { waiting: { reason: 'CrashLoopBackOff', message: 'back-off 40s' } },
        lastState: { terminated: { exitCode: 1, message: 'Cannot find module x\n' } },
      },
    },
    /^web: CrashLoopBackOff: exit code 1: ⟦Cannot find module x⟧$/,
    true,
    'starting',
  ],
  'an image that can’t be pulled': [
    { web: { state: { waiting: { reason: 'ImagePullBackOff', message: 'no such image web:9' } } } },
    /^web: ImagePullBackOff: no such image web:9$/,
    true,
    'starting',
  ],
  'an end for not getting ready in time': [
    neverReady(30, { exitCode: 0, message: 'listens on 8080\n' }),
    /^web: CrashLoopBackOff: it was not ready within health\.start \(30s\): .*: ⟦listens on 8080⟧$/,
    true,
    'starting',
  ],
  'one that had to be forced': [
    neverReady(46, { exitCode: 137 }),
    /it was not ready within health\.start \(30s\)/,
    true,
    'starting',
  ],
  'an end of its own, without a fault': [neverReady(3, { exitCode: 0 }), /exit code 0$/, true, 'starting'],
  'a failure of its own after just that time': [
    neverReady(30, { exitCode: 1 }),
    /exit code 1$/,
    true,
    'starting',
  ],
  'too little memory, again and again': [
    crashLoop({ exitCode: 137, reason: 'OOMKilled' }),
    /needed more memory than its limit \(raise resources\.memory\)/,
    true,
    'starting',
  ],
  'no node that takes it': [
    {
      status: {
        phase: 'Pending',
        conditions: [
          { type: 'PodScheduled', status: 'False', message: '0/2 nodes are available: 2 Insufficient cpu.' },
        ],
        containerStatuses: [],
      },
    },
    /^it cannot be scheduled: 0\/2 nodes are available/,
    false,
    'starting',
  ],
  'an eviction': [
    { status: { phase: 'Failed', reason: 'Evicted', message: 'The node was low on resource: memory.' } },
    /^Evicted: The node was low on resource/,
    true,
    'dead',
  ],
  'a Secret that is missing': [
    {
      web: {
        state: { waiting: { reason: 'CreateContainerConfigError', message: 'secret "mail" not found' } },
      },
    },
    /^web: CreateContainerConfigError: secret "mail" not found$/,
    true,
    'starting',
  ],
};

for (const [what, [given, words, failed, state]] of Object.entries(TROUBLES)) {
  test(`${what} is described, along with whether it is permanent`, () => {
    const found = seen(given);
    assert.match(found?.problem ?? '', words);
    assert.deepEqual([found?.failed, found?.state], [failed, state]);
  });
}

test('a waiting init container is no problem, and a failed one says why', () => {
  const waits = {
    name: 'wait-for-migrations',
    ready: false,
    restartCount: 0,
    state: { running: { startedAt: AT } },
  };
  const pending = {
    phase: 'Pending',
    conditions: [],
    containerStatuses: [
      { name: 'web', ready: false, restartCount: 0, state: { waiting: { reason: 'PodInitializing' } } },
    ],
  };
  const waiting = seen({ status: { ...pending, initContainerStatuses: [waits] } });
  assert.deepEqual([waiting?.state, waiting?.problem, waiting?.failed], ['starting', undefined, false]);
  const hole = {
    ...waits,
    restartCount: 3,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState: { terminated: { exitCode: 2, message: 'V3__x.sql is missing' } },
  };
  const failed = seen({ status: { ...pending, initContainerStatuses: [hole] } });
  assert.match(
    failed?.problem ?? '',
    /^wait-for-migrations: CrashLoopBackOff: exit code 2: ⟦V3__x\.sql is missing⟧$/,
  );
  assert.equal(failed?.failed, true);
});

test('other pods are not instances, and those of a removed service count while they are alive', () => {
  const of = (labels: Record<string, string>, status: Pod['status'] = {}): Pod =>
    pod({ metadata: { labels: { 'holdfast.dev/app': 'shop', ...labels } }, status });
  const pods = [
    of({ 'app.kubernetes.io/name': 'router' }),
    of({ 'holdfast.dev/service': 'web' }, { phase: 'Succeeded' }),
    of({ 'holdfast.dev/service': 'gone' }, { phase: 'Failed' }),
    of({ 'holdfast.dev/service': 'gone' }),
  ];
  const found = observeInstances({ app: APP, pods, silent: new Set(), users: {} });
  assert.deepEqual(
    found.map(({ service, state }) => [service, state]),
    [['gone', 'starting']],
  );
});

test('the oldest pod comes first, and user counts and ranks are passed through', () => {
  const named = (name: string, creationTimestamp: string, annotations = {}): Pod =>
    pod({ metadata: { name, creationTimestamp, annotations } });
  const pods = [
    named('c', '2026-01-01T00:00:02Z'),
    named('b', AT, { 'controller.kubernetes.io/pod-deletion-cost': '7' }),
    named('a', AT),
  ];
  const found = observeInstances({ app: APP, pods, silent: new Set(), users: { c: 3 } });
  assert.deepEqual(
    found.map(({ id, ordinal, users, rank }) => [id, ordinal, users, rank]),
    [
      ['a', 1, undefined, undefined],
      ['b', 2, undefined, 7],
      ['c', 3, 3, undefined],
    ],
  );
});

test('an unready instance names its health path and the result of the controller’s probe', () => {
  const running = pod({ web: { started: true } });
  const readinessProbe = { httpGet: { path: '/login' }, timeoutSeconds: 10 };
  const pods = [
    { ...running, spec: { nodeName: 'one', containers: [{ name: 'web', image: '', readinessProbe }] } },
  ];
  const problem = (over: object): string | undefined =>
    observeInstances({ app: APP, pods, silent: new Set(), users: {}, ...over })[0]?.problem;
  assert.equal(problem({}), '/login does not answer 2xx within 10 s');
  assert.equal(problem({ probed: new Map([['shop-web-1', '/login answers 500']]) }), '/login answers 500');
  assert.equal(problem({ silent: new Set(['one']) }), 'node one does not answer');
});

test('a restarting instance reports when its last failed attempt started', () => {
  const lastState = { terminated: { exitCode: 1, startedAt: AT } };
  assert.equal(seen({ web: { lastState } })?.attemptedAt, Date.parse(AT));
  const initContainerStatuses = [{ name: 'wait-for-migrations', ready: false, restartCount: 1, lastState }];
  assert.equal(seen({ status: { initContainerStatuses } })?.attemptedAt, Date.parse(AT));
  assert.equal(seen({ ready: true, web: { lastState } })?.attemptedAt, undefined);
});
