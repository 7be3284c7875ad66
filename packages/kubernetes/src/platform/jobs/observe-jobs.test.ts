import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job, Pod } from '../observe/kinds.ts';
import { cronJobName } from './cron-jobs.ts';
import { JOB_LABEL, resultOf, runOf } from './observe-jobs.ts';

const JOB: Job = {
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: { name: 'run', creationTimestamp: '1970-01-01T00:00:00Z' },
};
const FAILED: Job = { ...JOB, status: { conditions: [{ type: 'Failed', status: 'True' }] } };

function pod(phase: string, state: object): Pod {
  const metadata = { name: 'run-x', namespace: 'shop', labels: { [JOB_LABEL]: 'run' } };
  const status = { phase, containerStatuses: [{ name: 'job', ready: false, restartCount: 0, state }] };
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName: 'node1' }, status };
}

test('a run says why it cannot start', () => {
  const pods = [pod('Pending', { waiting: { reason: 'ImagePullBackOff' } })];
  const { isPending, problem } = runOf(JOB, { pods, silent: new Set(), now: 0 });
  assert.deepEqual([isPending, problem], [true, 'it cannot start (job: ImagePullBackOff)']);
  assert.equal(runOf(JOB, { pods: [], silent: new Set(), now: 1_000 }).problem, undefined);
  assert.match(runOf(JOB, { pods: [], silent: new Set(), now: 600_000 }).problem ?? '', /describe job run/);
});

test('a run on an unreachable node never counts as not started', () => {
  const { isPending, problem = '' } = runOf(JOB, {
    pods: [pod('Pending', {})],
    silent: new Set(['node1']),
    now: 0,
  });
  assert.equal(isPending, undefined);
  assert.match(problem, /kubectl delete pod run-x --force --namespace shop/);
});

test("a failure names its cause, and not the command's output", () => {
  const ended = (end: object): string | undefined =>
    resultOf(FAILED, [pod('Failed', { terminated: end })])?.outcome;
  assert.equal(ended({ exitCode: 2, message: 'a secret' }), 'exit code 2');
  assert.match(ended({ exitCode: 137, reason: 'OOMKilled' }) ?? '', /more memory/);
  assert.equal(resultOf(FAILED, [])?.outcome, 'its pod was deleted');
});

test('long names fit into 52 characters and stay distinct', () => {
  const names = ['a', 'b'].map((last) => cronJobName('x'.repeat(40), 'y'.repeat(39) + last));
  assert.deepEqual([new Set(names).size, ...names.map(({ length }) => length)], [2, 52, 52]);
});
