import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { isDecided } from '../src/operations/readiness.ts';
import type { AppStatus } from '@holdfast/engine/status';
import { statusOfApp } from '@holdfast/kubernetes/drills';
import { followRelease } from '../src/display/follow.ts';
import { Progress } from '../src/display/progress.ts';

/** The status of an App that Kubernetes calls ready. */
function ready(image: string, instances: object[] = []): AppStatus {
  const services = [{ name: 'web', stateful: true, wanted: 1, ready: 1, instances }];
  const status = { observedGeneration: 1, conditions: [{ type: 'Ready', status: 'True' }], services };
  return statusOfApp({
    apiVersion: '',
    kind: 'App',
    metadata: { name: 'shop' },
    spec: { name: 'shop', services: { web: { image } } },
    status,
  });
}

function following(statuses: AppStatus[]): Promise<AppStatus | undefined> {
  const progress = new Progress(new PassThrough() as unknown as NodeJS.WriteStream);
  const settings = { progress, until: isDecided, quit: new AbortController().signal, pace: 0 };
  return followRelease(() => Promise.resolve(statuses.shift()), settings, ready('web:2').release);
}

test('the success of another release is not taken for that of this one', async () => {
  await assert.rejects(following([ready('web:3')]), /another release has replaced this one/);
});

test('a release is followed until the last user has left the previous version', async () => {
  const old = (pinned: number): AppStatus => ready('web:2', [{ state: 'leaving', outdated: true, pinned }]);
  const statuses = [old(2), old(0)];
  assert.equal((await following(statuses))?.state, 'ready');
  assert.equal(statuses.length, 0);
});
