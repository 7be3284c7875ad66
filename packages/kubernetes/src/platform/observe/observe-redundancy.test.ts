import assert from 'node:assert/strict';
import { test } from 'node:test';
import { databaseOf } from '@holdfast/engine/platform';
import { labelsOf } from '../objects/names.ts';
import { observeRedundancy, type RedundancyInput } from './observe-redundancy.ts';

function degraded(over: Partial<RedundancyInput>): readonly string[] {
  const deployments = { router: undefined, ledger: undefined };
  return observeRedundancy({ database: { state: 'none' }, deployments, pods: [], nodes: [], ...over })
    .degraded;
}

test('a dead database server is counted and named while the others serve', () => {
  const primary = { id: 'db-1', role: 'primary', state: 'ready' } as const;
  const replica = { ...primary, id: 'db-2', role: 'replica' } as const;
  const dead = { id: 'db-0', role: 'replica', state: 'unready', problem: 'node a does not answer' } as const;
  assert.deepEqual(degraded({ database: databaseOf([dead, primary, replica]) }), [
    'database: 2 of 3 servers are ready (db-0: node a does not answer)',
  ]);
  assert.deepEqual(degraded({ database: databaseOf([primary, replica]) }), []);
});

test('so is a pod of the routers or the ledger', () => {
  for (const part of ['router', 'ledger']) {
    const metadata = { name: 'one', labels: labelsOf('shop', part) };
    const conditions = [{ type: 'PodScheduled', status: 'False', message: 'no memory' }] as const;
    const pods = [{ apiVersion: 'v1', kind: 'Pod', metadata, spec: {}, status: { conditions } }];
    const having = (availableReplicas: number): readonly string[] => {
      const deployment = { metadata, spec: { replicas: 2 }, status: { availableReplicas } };
      return degraded({ pods, deployments: { router: undefined, ledger: undefined, [part]: deployment } });
    };
    assert.deepEqual(having(1), [`${part}: 1 of 2 pods are ready (one: it cannot be scheduled: no memory)`]);
    assert.deepEqual(having(2), []);
  }
});
