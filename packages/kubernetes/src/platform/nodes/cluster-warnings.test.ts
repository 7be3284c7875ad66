import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Pod } from '../observe/kinds.ts';
import { clusterWarnings } from './cluster-warnings.ts';

const podOn = (nodeName: string, status: string): Pod =>
  ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: nodeName },
    spec: { nodeName },
    status: { conditions: [{ type: 'Ready', status }] },
  }) as Pod;

test("blocked probes are reported for the nodes on which the App's pods serve", () => {
  const pods = [podOn('a', 'True'), podOn('b', 'True'), podOn('rebooted', 'False')];
  const warnings = clusterWarnings({ pods, blocked: new Set(['b', 'rebooted', 'other']), writeLatency: 0 });
  assert.deepEqual(
    warnings.map((text) => text.split(',')[0]),
    ["node b: the controller's probes are blocked"],
  );
});

test('an API server is named when it misses its own objective by far', () => {
  const warningsAt = (writeLatency: number): string =>
    clusterWarnings({ pods: [], blocked: new Set(), writeLatency }).join();
  assert.equal(warningsAt(1_000), '');
  assert.match(warningsAt(3_020), /^the API server takes 3 s for a write/);
});
