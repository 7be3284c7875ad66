import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';
import { sampleInstance, sampleObservation } from '../../../test/sample-observations.ts';
import type { InstanceObservation } from '../../platform/observation.ts';
import { planRelease } from './release.ts';

function rollbackReason(changesSchema: boolean, more: Partial<InstanceObservation> = {}): string {
  const file = `name: shop\nservices: { web: { run: x, changesSchema: ${changesSchema} } }\ndatabase: { topology: single }`;
  const accepted = { app: parseApp(file, 'holdfast.yaml'), templates: { web: 'old' }, structure: '' };
  const active = { ...accepted, templates: { web: 'new' } };
  const instances = [sampleInstance('web-1', { template: 'new', state: 'starting', failed: true, ...more })];
  const desired = { latest: active, active, accepted, scale: {} };
  const [step] = planRelease({ desired, observed: sampleObservation({ instances }), tables: {} }).steps;
  return step?.kind === 'roll-back' ? step.reason : assert.fail('it is not rolled back');
}

test('a rollback warns of the schema only if a version that may change it has run', () => {
  assert.match(rollbackReason(true), /newer version of web may have changed the schema/);
  assert.doesNotMatch(rollbackReason(false), /schema/);
  assert.doesNotMatch(rollbackReason(true, { waitsForCluster: true }), /schema/);
});
