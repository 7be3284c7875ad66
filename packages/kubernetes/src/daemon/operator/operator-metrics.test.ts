import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OperatorMetrics } from './operator-metrics.ts';

test('only the leader reports Apps, each under its own namespace, until it is deleted', async () => {
  const metrics = new OperatorMetrics();
  metrics.lead(true);
  for (const key of ['a/shop', 'b/shop']) await metrics.measure(key, () => Promise.resolve({ result: {} }));
  await assert.rejects(metrics.measure('a/shop', () => Promise.reject(new Error('denied'))));
  metrics.addError('a/shop');
  const text = await metrics.text();
  assert.match(text, /^holdfast_controller_leader 1$/m);
  assert.match(text, /^holdfast_reconciles_total\{namespace="a",app="shop"\} 2$/m);
  assert.match(text, /^holdfast_reconcile_errors_total\{namespace="a",app="shop"\} 1$/m);
  assert.match(text, /^holdfast_app_state\{namespace="b",app="shop",state="failing"\} 1$/m);
  assert.match(await metrics.text('b/shop'), /^holdfast_reconciles_total 1$/m);

  metrics.forget('b/shop');
  assert.doesNotMatch(await metrics.text(), /namespace="b"/);
  metrics.lead(false);
  assert.equal(await metrics.text('a/shop'), '');
  assert.match(await metrics.text(), /\nholdfast_controller_leader 0\n$/);
});
