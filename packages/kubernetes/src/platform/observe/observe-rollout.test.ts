import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceObservation } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import { sampleInstance } from '@holdfast/engine/testing/sample-observations';
import { SERVICE_LABEL } from '../objects/names.ts';
import type { Deployment, Pod } from './kinds.ts';
import { observeInstances } from './observe-instances.ts';
import { observeRollout } from './observe-rollout.ts';

const DONE = { observedGeneration: 3, replicas: 2, updatedReplicas: 2, availableReplicas: 2 };
const LATE = { type: 'Progressing', status: 'False', reason: 'ProgressDeadlineExceeded' } as const;
const ONE_OLD = '1 instance of the previous version runs until the new ones are ready';

function deployment(status: Deployment['status'], replicas = 2): Deployment {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'shop-web', generation: 3 },
    spec: { replicas },
    ...(status === undefined ? {} : { status }),
  };
}

function state(status: Deployment['status'], replicas?: number): string {
  return observeRollout(deployment(status, replicas), [], 0).state;
}

test('a rollout is complete when all desired pods are new and ready, and no others are left', () => {
  assert.equal(observeRollout(undefined, [], 0).state, 'absent');
  assert.equal(state(undefined), 'changing');
  assert.equal(state(DONE), 'complete');
  assert.equal(state({ ...DONE, replicas: 3 }), 'changing', 'an old one is still there');
  assert.equal(state({ ...DONE, updatedReplicas: 1 }), 'changing');
  assert.equal(state({ ...DONE, availableReplicas: 1 }), 'changing');
  assert.equal(state(DONE, 3), 'changing', 'one more is wanted');
  assert.equal(state({ observedGeneration: 3 }, 0), 'complete');
});

test('the status of an older generation is ignored', () => {
  assert.equal(state({ ...DONE, observedGeneration: 2 }), 'changing');
  assert.equal(state({ ...DONE, observedGeneration: 2, conditions: [LATE] }), 'changing');
  assert.equal(state({ ...DONE, updatedReplicas: 1, conditions: [LATE] }), 'stuck');
});

test('a rollout says how far it is, and what is wrong with an instance that fails', () => {
  const failing = sampleInstance('shop-web-9', {
    state: 'starting',
    failed: true,
    problem: 'web: ImagePullBackOff',
  });
  const waiting = sampleInstance('shop-web-8', { state: 'starting', problem: 'it cannot be scheduled' });
  const halfway = deployment({ ...DONE, availableReplicas: 1 });
  assert.equal(observeRollout(halfway, [waiting], 0).problem, '1 of 2 ready');
  assert.equal(
    observeRollout(halfway, [waiting, failing], 0).problem,
    'shop-web-9: web: ImagePullBackOff (1 of 2 ready)',
  );
  assert.equal(observeRollout(deployment({ ...DONE, replicas: 3 }), [], 0).problem, ONE_OLD);
  assert.equal(observeRollout(deployment(DONE), [failing], 0).problem, undefined);
});

test('a stuck rollout reports an instance’s problem even while that instance is restarting', () => {
  const again = sampleInstance('web-8', { state: 'starting', problem: 'web was started again: why' });
  const failing = sampleInstance('web-9', { state: 'starting', failed: true, problem: 'web ended' });
  const of = (instances: InstanceObservation[]): string | undefined =>
    observeRollout(deployment({ ...DONE, updatedReplicas: 1, conditions: [LATE] }), instances, 0).problem;
  assert.equal(of([again]), `web-8: web was started again: why (${ONE_OLD})`);
  assert.equal(of([again, failing]), `web-9: web ended (${ONE_OLD})`);
  assert.equal(of([]), ONE_OLD);
});

test('a version that waits for a node or its image is given longer than one that has run', () => {
  const since = '2026-01-01T00:00:00Z';
  const late = deployment({
    ...DONE,
    updatedReplicas: 1,
    conditions: [{ ...LATE, lastTransitionTime: since }],
  });
  const waits = sampleInstance('web-9', { state: 'starting', waitsForCluster: true });
  const runs = sampleInstance('web-8', { state: 'starting' });
  const after = (minutes: number, instances: InstanceObservation[]): string =>
    observeRollout(late, instances, Date.parse(since) + minutes * 60_000).state;
  assert.equal(after(1, [waits]), 'changing');
  assert.equal(after(1, [waits, runs]), 'stuck');
  assert.equal(after(11, [waits]), 'stuck');
});

test('time without a database does not count against a release', () => {
  const late = {
    ...deployment({ ...DONE, updatedReplicas: 1, conditions: [LATE] }),
    spec: { replicas: 2, progressDeadlineSeconds: 55 },
  };
  const instance = sampleInstance('web-9', { state: 'starting', failed: true, problem: 'not ready' });
  assert.deepEqual(observeRollout(late, [instance], 9e9, { state: 'unready' }), {
    state: 'changing',
    replicas: 2,
    problem: `waits for the database (${ONE_OLD})`,
  });
  const readySince = 1_000_000;
  const after = (seconds: number, attemptedAt: number): string =>
    observeRollout(late, [{ ...instance, attemptedAt }], readySince + seconds * 1000, {
      state: 'ready',
      readySince,
    }).state;
  assert.equal(after(54, readySince + 1), 'changing');
  assert.equal(after(55, readySince + 1), 'stuck', 'it has failed with the database, too');
  assert.equal(after(354, readySince - 1), 'changing', 'the kubelet may not have restarted it yet');
  assert.equal(after(355, readySince - 1), 'stuck');
  assert.equal(observeRollout(late, [instance], 0, { state: 'ready' }).state, 'stuck', 'an external one');
});

test('an instance that has waited for a node or an image gets its health.start from its first start', () => {
  const at = (seconds: number): string => new Date(seconds * 1000).toISOString();
  const conditions = [{ ...LATE, lastTransitionTime: at(60) }];
  const late = {
    ...deployment({ ...DONE, updatedReplicas: 1, conditions }),
    spec: { replicas: 2, progressDeadlineSeconds: 60 },
  };
  const stateAt = (seconds: number, container: object, readyAt?: number): string => {
    const pod = {
      metadata: { name: 'web-9', labels: { [SERVICE_LABEL]: 'web' } },
      spec: {},
      status: {
        conditions: [
          { type: 'PodScheduled', status: 'True' },
          { type: 'Initialized', status: 'True', lastTransitionTime: at(90) },
          { type: 'Ready', status: readyAt ? 'True' : 'False', lastTransitionTime: at(readyAt ?? 0) },
        ],
        containerStatuses: [{ name: 'web', restartCount: 0, ...container }],
      },
    } as unknown as Pod;
    const app = { services: [] } as unknown as App;
    const instances = observeInstances({ app, pods: [pod], silent: new Set(), users: {} });
    return observeRollout(late, instances, seconds * 1000).state;
  };
  assert.equal(stateAt(150, { state: { waiting: { reason: 'ContainerCreating' } } }), 'changing');
  const running = { state: { running: { startedAt: at(200) } } };
  assert.deepEqual(
    [stateAt(201, running), stateAt(229, running), stateAt(230, running)],
    ['changing', 'changing', 'stuck'],
  );
  const restarted = {
    restartCount: 1,
    state: { running: { startedAt: at(220) } },
    lastState: { terminated: { exitCode: 1, startedAt: at(200) } },
  };
  assert.deepEqual([stateAt(229, restarted), stateAt(230, restarted)], ['changing', 'stuck']);
  assert.equal(stateAt(231, running, 229), 'changing', 'the Deployment has not noticed yet that it is ready');
  assert.equal(
    stateAt(721, { state: { running: { startedAt: at(720) } } }),
    'stuck',
    'pods that are replaced again and again',
  );
});
