import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';
import { ANNOTATIONS, SERVICE_LABEL } from '../objects/names.ts';
import type { Pod } from '../observe/kinds.ts';
import { nextEarlierVersions, type EarlierVersions } from './earlier-versions.ts';

const app = parseApp('name: shop\nservices: { web: { image: web } }', 'holdfast.yaml');

/** A uid is the revision and the second of the pod's creation, such as `a1`. */
function podOf(uid: string): Pod {
  const metadata = {
    name: uid,
    uid,
    creationTimestamp: new Date(Number(uid.slice(1)) * 1_000).toISOString(),
    labels: { [SERVICE_LABEL]: 'web' },
    annotations: { [ANNOTATIONS.template]: uid.slice(0, 1) },
  };
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: {} };
}

/** Returns what is published after each set of pods. */
function published(...moments: readonly string[]): (string | undefined)[] {
  let lists: EarlierVersions | undefined;
  return moments.map((pods) => {
    lists = nextEarlierVersions(app, pods.split(' ').map(podOf), lists);
    return lists?.join(' | ');
  });
}

test('a release publishes its old pods once, and scaling publishes nothing', () => {
  assert.deepEqual(published('a1', 'a1 a2', 'a1 a2 b3', 'a2 b3 b4', 'b3 b4', 'b3 b4 b5'), [
    undefined,
    undefined,
    ...Array.from({ length: 4 }, () => 'a1,a2'),
  ]);
});

test('versions stay apart in a rollback, and when a release replaces an unfinished one', () => {
  assert.deepEqual(published('a1 a2 b3', 'a1 b3 a4', 'a1 a4'), ['a1,a2', 'b3', 'b3']);
  assert.deepEqual(published('a1 a2 b3', 'a1 b3 c4'), ['a1,a2', 'b3 | a1']);
});
