import assert from 'node:assert/strict';
import { test } from 'node:test';
import { podTemplates, rendered } from '../../../test/simulation/rendered.ts';

/** Returns a pod's grace period in seconds, and its drain sidecar's drain time. */
function timesOf(service: object): [unknown, unknown] {
  const services = { login: { image: 'login:1', stateful: { key: { header: 'x-user' } }, ...service } };
  const spec = podTemplates(rendered({ name: 'shop', services })).get('Deployment shop-login')?.spec;
  const [drain] = (spec?.['initContainers'] ?? []) as { env: { name: string; value?: string }[] }[];
  const waits = drain?.env.find(({ name }) => name === 'HOLDFAST_DRAIN')?.value;
  return [spec?.['terminationGracePeriodSeconds'], waits];
}

test('with the defaults a pod terminates within the 600 s that node autoscalers allow', () => {
  assert.deepEqual(timesOf({}), [600, '575s']);
});

test('a much longer or a short drain time is left unchanged', () => {
  const drain = (time: string): object => ({ stateful: { key: { header: 'x-user' }, drain: time } });
  assert.deepEqual(timesOf(drain('1h')), [3_625, '3600s']);
  assert.deepEqual(timesOf({ stop: '5m' }), [915, '600s']);
  assert.deepEqual(timesOf(drain('1m')), [85, '60s']);
});
