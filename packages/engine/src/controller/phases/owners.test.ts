import assert from 'node:assert/strict';
import { test } from 'node:test';
import { equallyWeighted } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { parseApp } from '@holdfast/spec/parse';
import type { InstanceObservation } from '../../platform/observation.ts';
import { sampleInstance, sampleObservation } from '../../../test/sample-observations.ts';
import type { PhaseInput } from '../phase.ts';
import { planOwners } from './owners.ts';

const app = parseApp(
  'name: shop\nservices: { login: { run: x, stateful: { key: { header: x-user } } } }',
  'holdfast.yaml',
);

test('an unready instance loses its slots, and one that is coming back keeps them while the router lacks it', () => {
  const table = steadyTable(undefined, 'login', equallyWeighted(['login-1', 'login-2']));
  const ownersWith = (second: Partial<InstanceObservation>): unknown[] => {
    const instances = [sampleInstance('login-1'), sampleInstance('login-2', second)];
    const router = {
      state: 'ready',
      since: 0,
      backends: { login: { epoch: table.epoch, servers: [] } },
    } as const;
    const observed = sampleObservation({ instances, router });
    const input = {
      desired: { latest: { app } },
      observed,
      tables: { login: table },
    } as unknown as PhaseInput;
    return planOwners(app.services[0] ?? assert.fail(), instances, input).map(
      (step) => 'table' in step && step.table.owners,
    );
  };
  assert.deepEqual(ownersWith({ state: 'starting' }), []);
  assert.deepEqual(ownersWith({ state: 'unready' }), [['login-1']]);
  assert.deepEqual(ownersWith({ state: 'unready', isNodeSilent: true }), [['login-1']]);
});
