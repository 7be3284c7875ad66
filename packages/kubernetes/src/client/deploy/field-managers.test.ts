import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adopted, foreignManagers, type ManagedFields } from './field-managers.ts';

function entry(manager: string, operation: string, fieldsV1: Record<string, unknown>): ManagedFields {
  return { manager, operation, apiVersion: 'v', fieldsType: 'FieldsV1', time: 't', fieldsV1 };
}

const own = entry('holdfast', 'Apply', { 'f:spec': { 'f:name': {}, 'f:services': { 'f:web': {} } } });
const release = entry('holdfast', 'Update', {
  'f:metadata': { 'f:annotations': {} },
  'f:spec': { 'f:services': { 'f:web': { 'f:image': {} } } },
});
const helm = entry('helm', 'Apply', { 'f:metadata': { 'f:labels': {} }, 'f:spec': { 'f:paused': {} } });
const status: ManagedFields = {
  ...entry('holdfast', 'Update', { 'f:status': {}, 'f:spec': {} }),
  subresource: 'status',
};

test('other managers are those that have set a field of the spec', () => {
  const label = entry('kubectl-label', 'Update', { 'f:metadata': {} });
  assert.deepEqual(foreignManagers([own, release, status, label, helm, helm]), ['helm']);
});

test('deploy takes over the fields that a release has set, and annotations stay', () => {
  assert.deepEqual(adopted([own, release, status, helm], 'v', false), [
    entry('holdfast', 'Apply', {
      'f:spec': { 'f:name': {}, 'f:services': { 'f:web': { 'f:image': {} } } },
    }),
    entry('holdfast', 'Update', { 'f:metadata': { 'f:annotations': {} } }),
    status,
    helm,
  ]);
});

test('with force the whole spec is taken over, whichever manager has set it', () => {
  const [apply, ...others] = adopted([helm, status], 'v', true) ?? [];
  assert.deepEqual(apply, entry('holdfast', 'Apply', { 'f:spec': { 'f:paused': {} } }));
  assert.deepEqual(others, [entry('helm', 'Apply', { 'f:metadata': { 'f:labels': {} } }), status]);
});

test('nothing is taken over when no fields need to be', () => {
  assert.equal(adopted([own, status], 'v', true), undefined);
  assert.equal(adopted([own, helm], 'v', false), undefined);
});
