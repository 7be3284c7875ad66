import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';
import { sampleInstance, sampleObservation } from '../../test/sample-observations.ts';
import { STABILIZATION_WINDOW_MS } from '../scaling/autoscaler.ts';
import type { Desired } from './desired.ts';
import { LoadScaling } from './load-scaling.ts';

const app = parseApp(
  'name: shop\nservices: { web: { run: x, instances: { min: 1, max: 3, requests: 10 } } }',
  'holdfast.yaml',
);
const active = { app, templates: { web: 'new' }, structure: 's' };

/** The first other number that three instances without any request are to have, within twice the calm time. */
function numberAfterCalm(
  latest: Desired['latest'],
  templates: readonly string[],
  more: Pick<Desired, 'refused'> = {},
): number | undefined {
  const scaling = new LoadScaling();
  const instances = templates.map((template, ordinal) => sampleInstance(`web-${ordinal}`, { template }));
  for (let at = 0; at <= 2 * STABILIZATION_WINDOW_MS; at += 5_000) {
    const load = { at, instances: new Map(instances.map(({ id }) => [id, { requests: 0 }])) };
    const observed = sampleObservation({ now: at, instances, load });
    const change = scaling.follow({ latest, active, scale: { web: 3 }, ...more }, observed)['web'];
    if (change !== undefined) return change.count;
  }
  return undefined;
}

test('no instance is removed while a release waits for its migrations, or while an outdated instance is left', () => {
  assert.equal(numberAfterCalm(active, ['new', 'new', 'new']), 1);
  assert.equal(numberAfterCalm({ ...active, templates: { web: 'newer' } }, ['new', 'new', 'new']), undefined);
  assert.equal(numberAfterCalm(active, ['new', 'new', 'old']), undefined);
});

test('a release that was rolled back is over, although it is still desired', () => {
  const refused = { ...active, templates: { web: 'newer' } };
  assert.equal(numberAfterCalm(refused, ['new', 'new', 'new'], { refused: 'it did not get ready' }), 1);
});
