import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { defineMetrics, exposition, withLabels } from './exposition.ts';
import { gatherMetrics, mergeExpositions } from './merge.ts';

const samples = defineMetrics({ a_total: 'A counter.', b: 'A gauge.' });
const lines = (text: string): string[] => text.split('\n').filter((line) => line !== '');

test('merged metrics are what prom-client writes for the same samples, whatever the labels hold', async () => {
  const label = fc.string({
    unit: fc.constantFrom('a', ' ', '"', '\\', '\n', '{', '}', ',', '#', '$&', 'é'),
  });
  const part = fc.record({ member: label, own: fc.option(label), value: fc.nat() });
  const parts = fc.uniqueArray(part, { selector: ({ member }) => member, maxLength: 4 });
  const property = fc.property(parts, async (all) => {
    const made = all.map(({ member, own, value }, index) => ({
      labels: { index: String(index), member },
      values: samples({ a_total: value, b: -1 - value }, own === null ? {} : { own }),
    }));
    const texts = made.map(async ({ labels, values }) => ({ labels, text: await exposition(values) }));
    const expected = await exposition(made.flatMap(({ labels, values }) => withLabels(values, labels)));
    assert.deepEqual(lines(mergeExpositions(await Promise.all(texts))), lines(expected));
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

test('a source that fails is named, and the others are kept', async () => {
  const { text, missing } = await gatherMetrics(
    [
      { id: 'one', labels: {}, read: () => exposition(samples({ a_total: undefined, b: true })) },
      { id: 'two', labels: {}, read: () => Promise.reject(new Error('it is not running')) },
    ],
    { app: 'shop' },
  );
  assert.deepEqual(missing, ['two: it is not running']);
  assert.deepEqual(
    lines(text).filter((line) => !line.startsWith('#')),
    [
      'b 1',
      'holdfast_metrics_source_up{app="shop",source="one"} 1',
      'holdfast_metrics_source_up{app="shop",source="two"} 0',
    ],
  );
});
