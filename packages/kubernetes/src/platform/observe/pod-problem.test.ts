import assert from 'node:assert/strict';
import { test } from 'node:test';
import { podProblem, type PodProblem } from './pod-problem.ts';

function refusedWith(message: string): PodProblem | undefined {
  const container = {
    name: 'web',
    ready: false,
    restartCount: 0,
    state: { waiting: { reason: 'CreateContainerConfigError', message } },
  };
  return podProblem(
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'web-1' },
      spec: {},
      status: { containerStatuses: [container] },
    },
    new Set(),
  );
}

test('a missing Secret fails a pod, but a kubelet that is slow to read one does not', () => {
  assert.equal(refusedWith('secret "mail" not found')?.failed, true);
  assert.equal(
    refusedWith('failed to sync secret cache: timed out waiting for the condition')?.failed,
    false,
  );
});

test("the refusal of an image's user names the keys that resolve it", () => {
  assert.match(
    refusedWith('container has runAsNonRoot and image will run as root')?.text ?? '',
    /runs as root.*`user`.*runAsRoot: true/,
  );
  const named =
    'container has runAsNonRoot and image has non-numeric user (www-data), cannot verify user is non-root';
  assert.match(
    refusedWith(named)?.text ?? '',
    /user "www-data" is root; set the service's `user` to a number/,
  );
});

test('a pod that SIGTERM ends after its deletion has no problem', () => {
  const state = { terminated: { exitCode: 143 } };
  const status = {
    phase: 'Failed',
    containerStatuses: [{ name: 'web', ready: false, restartCount: 1, state }],
  };
  const problem = (metadata: object): boolean | undefined =>
    podProblem(
      { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', ...metadata }, spec: {}, status },
      new Set(),
    )?.failed;
  assert.deepEqual([problem({}), problem({ deletionTimestamp: '2026-01-01T00:00:00Z' })], [true, undefined]);
});

test("a container's output is marked as a quote, except for the error with which a daemon of Holdfast ends", () => {
  const exited = (args: string[], labels = {}): string | undefined => {
    const state = { terminated: { exitCode: 2, message: 'a row\nholdfast: its error' } };
    const status = { containerStatuses: [{ name: 'web', ready: false, restartCount: 1, state }] };
    const spec = { containers: [{ name: 'web', image: '', args }] };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a', labels }, spec, status };
    return podProblem(pod, new Set())?.text;
  };
  assert.equal(exited(['agent']), 'web exited: exit code 2: ⟦a row⟧\nholdfast: its error');
  for (const text of [exited(['migrate']), exited(['agent'], { 'holdfast.dev/service': 'web' })])
    assert.equal(text, 'web exited: exit code 2: ⟦a row⟧\n⟦holdfast: its error⟧');
});
