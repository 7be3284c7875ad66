import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HEALTHY, service } from '@holdfast/engine/testing/statuses';
import { healthOutput, type ProbeEvent } from './health-output.ts';

const event = (name: string, output: string, minute: number): ProbeEvent => ({
  regarding: { name, fieldPath: 'spec.containers{web}' },
  note: `Startup probe failed: ${output}`,
  deprecatedLastTimestamp: `2026-01-01T00:0${minute}:00Z`,
});

test('the latest output of a failing pod is shown as plain text, also after a rollback has removed the pod', () => {
  const events = [
    event('web-3', 'no\n\u001b[2Jcache\n', 2),
    event('web-3', 'early', 1),
    event('web-1', 'passed since', 3),
  ];
  const shown = ['The health check of web-3 said:\n  Startup probe failed: no\n  \\u{1b}[2Jcache'];
  assert.deepEqual(
    healthOutput(events, { ...HEALTHY, services: [service('web', {}, {}, { state: 'starting' })] }),
    shown,
  );
  assert.deepEqual(healthOutput(events, { ...HEALTHY, problem: 'web: web-3: it was not ready' }), shown);
  assert.deepEqual(healthOutput(events, HEALTHY), []);
});
