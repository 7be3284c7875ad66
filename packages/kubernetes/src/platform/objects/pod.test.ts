import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { FULL } from '../../../test/simulation/rendered.ts';
import { manifest } from './manifest.ts';
import { jobSpec, podSpec } from './pod.ts';

const app = appFromData(FULL);
const containers = [{ name: 'web', image: 'web:1' }];

/** The type checker is the test here: `npm run lint` fails if one of these lines compiles. */
export function mistakesThatMustNotCompile(): void {
  // @ts-expect-error -- the key is misspelt
  podSpec(app, { containers, nodeSelectr: 42 });
  // @ts-expect-error -- the value has the wrong type
  podSpec(app, { containers, hostNetwork: 'maybe' });
  // @ts-expect-error -- only the builder sets the pod's security context
  podSpec(app, { containers, securityContext: {} });
  // @ts-expect-error -- a key of a container is misspelt
  jobSpec(app, { labels: {}, pod: { containers: [{ name: 'web', imag: 'web:1' }] } });
  // @ts-expect-error -- a key of another kind of object is misspelt
  manifest('v1 Service', 'web', { namespace: 'team', labels: {} }, { spec: { clusterIp: 'None' } });
}

test('placement and volumes reach the pod, and tolerations are added to those for dead nodes', () => {
  const volumes = [{ name: 'scratch', emptyDir: {} }];
  const tolerations = [{ key: 'dedicated', operator: 'Exists' }];
  const spec = podSpec(app, { containers, nodeSelector: { disk: 'ssd' }, volumes, tolerations });
  assert.deepEqual([spec.nodeSelector, spec.volumes], [{ disk: 'ssd' }, volumes]);
  assert.deepEqual(
    spec.tolerations?.map(({ key }) => key),
    ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable', 'dedicated'],
  );
});

test('an option that is undefined or an empty list does not change the pod', () => {
  const spec = podSpec(app, { containers, nodeSelector: undefined, volumes: [], initContainers: [] });
  assert.deepEqual(Object.entries(spec), Object.entries(podSpec(app, { containers })));
});

test('only a pod with a service account gets an API token', () => {
  assert.equal(podSpec(app, { containers }).automountServiceAccountToken, false);
  assert.equal(podSpec(app, { containers, serviceAccountName: 'web' }).automountServiceAccountToken, true);
});
