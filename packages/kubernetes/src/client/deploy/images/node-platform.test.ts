import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import type { Node } from '../../../platform/observe/kinds.ts';
import { withDeployedAdditions } from '../built-images.ts';
import type { ClusterFile } from '../cluster-file.ts';
import { onArchitecture, platformOf, requireControllerNode, usableNodes } from './node-platform.ts';

const ARCH = 'kubernetes.io/arch';

function node(architecture: string, taint?: string): Node {
  return {
    metadata: { name: architecture, labels: { [ARCH]: architecture } },
    spec: { taints: taint === undefined ? [] : [{ key: taint, effect: 'NoSchedule' }] },
    status: { nodeInfo: { operatingSystem: 'linux', architecture } },
  } as unknown as Node;
}

function fileOf(keys: object): ClusterFile {
  const spec = { name: 'shop', services: { web: { build: { context: '.' } } }, ...keys };
  return { spec, app: appFromData(spec) } as unknown as ClusterFile;
}

test("images are built for the nodes that would take the application's pods", () => {
  const platform = (nodes: Node[], keys = {}): string => platformOf(usableNodes(nodes, fileOf(keys).app), {});
  const system = node('arm64', 'CriticalAddonsOnly');
  assert.equal(platform([system, node('amd64')]), 'linux/amd64');
  assert.equal(platform([system, node('amd64', 'node.kubernetes.io/unschedulable')]), 'linux/amd64');
  assert.throws(() => platform([system]), /HOLDFAST_PLATFORM=linux\/amd64/);
  assert.equal(
    platform([system], { tolerations: [{ key: 'CriticalAddonsOnly', operator: 'Exists' }] }),
    'linux/arm64',
  );
  const mixed = [node('arm64'), node('amd64')];
  assert.throws(() => platform(mixed), /nodeSelector: \{ kubernetes.io\/arch: amd64 \}/);
  assert.equal(platform(mixed, { nodeSelector: { [ARCH]: 'amd64' } }), 'linux/amd64');
});

test('every pod of an application with `build` selects the architecture, also after a deploy that builds nothing', () => {
  const file = fileOf({
    services: {
      web: { build: { context: '.' } },
      own: { image: 'a', port: 'none', nodeSelector: { [ARCH]: 'arm64' } },
    },
    database: { topology: 'single', nodeSelector: { pool: 'storage' } },
  });
  const { spec } = onArchitecture(file, 'amd64');
  const { placement, services, database } = appFromData(spec);
  const selectors = [{ placement }, ...services, database].map((part) =>
    part && 'placement' in part ? part.placement?.nodeSelector : undefined,
  );
  assert.deepEqual(
    selectors.map((selector) => JSON.stringify(selector)).toSorted(),
    [{ [ARCH]: 'amd64' }, { [ARCH]: 'amd64' }, { [ARCH]: 'arm64' }, { [ARCH]: 'amd64', pool: 'storage' }]
      .map((one) => JSON.stringify(one))
      .toSorted(),
  );
  assert.deepEqual(withDeployedAdditions(file, spec).spec, spec);
  const chosen = fileOf({
    nodeSelector: { [ARCH]: 'amd64' },
    database: { topology: 'single', nodeSelector: { pool: 'storage' } },
  });
  assert.equal(onArchitecture(chosen, 'amd64'), chosen);
  const unbuilt = fileOf({ services: { web: { image: 'web' } } });
  assert.equal(withDeployedAdditions(unbuilt, spec), unbuilt);
});

test('the controller is not installed for a platform that only tainted nodes have', () => {
  assert.throws(() => requireControllerNode('linux/arm64', ['linux/amd64']), /need both platforms/);
  for (const untainted of [[], ['linux/amd64', 'linux/arm64']])
    requireControllerNode('linux/arm64', untainted);
});
