import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FULL, podTemplates, rendered } from '../../../test/simulation/rendered.ts';
import { labelsOf } from '../objects/names.ts';
import type { Node, Pod } from './kinds.ts';
import { lacksZones, nodeSummary, sharedNodes } from './placement.ts';

interface NodeFacts {
  readonly zone?: string;
  readonly taint?: string;
  readonly isDown?: true;
  readonly unschedulable?: true;
}

function node(name: string, { zone, taint, isDown, unschedulable }: NodeFacts = {}): Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: zone === undefined ? {} : { 'topology.kubernetes.io/zone': zone } },
    spec: {
      unschedulable: unschedulable === true,
      taints: taint === undefined ? [] : [{ key: taint, effect: 'NoSchedule' }],
    },
    status: { conditions: [{ type: 'Ready', status: isDown ? 'Unknown' : 'True' }] },
  };
}

/** Returns one pod for each letter, on the node with that name. */
function pods(part: string, nodes: string, metadata: Partial<Pod['metadata']> = {}): Pod[] {
  const labels = { ...labelsOf('shop', part, part === 'web' ? part : undefined), ...metadata.labels };
  return nodes.split('').map((nodeName, index) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `shop-${part}-${index}`, namespace: 'team', ...metadata, labels },
    spec: { nodeName },
  }));
}

const NODES = [node('a'), node('b'), node('c')];
const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';

test('every Deployment spreads each revision by node, and by zone only where all nodes have one', () => {
  const spec = { ...FULL, ledger: { store: 'database' } };
  for (const lacks of [true, false]) {
    const templates = [...podTemplates(rendered(spec, { lacksZones: lacks }))];
    const deployments = templates.filter(([name]) => name.startsWith('Deployment'));
    for (const part of ['login', 'router', 'ledger'])
      assert.ok(
        deployments.some(([name]) => name.endsWith(part)),
        part,
      );
    for (const [name, { spec }] of deployments) {
      const constraints = spec['topologySpreadConstraints'] as Record<string, unknown>[];
      assert.deepEqual(
        constraints.map((one) => [one['topologyKey'], one['whenUnsatisfiable'], one['matchLabelKeys']]),
        [...(lacks ? [] : ['topology.kubernetes.io/zone']), 'kubernetes.io/hostname'].map((key) => [
          key,
          'ScheduleAnyway',
          ['pod-template-hash'],
        ]),
        name,
      );
    }
  }
});

test('zones are lacking when any worker node has none, also while that node is down', () => {
  const zoned = node('a', { zone: 'x' });
  assert.equal(lacksZones(NODES), true);
  assert.equal(lacksZones([zoned, node('b', { zone: 'y' })]), false);
  assert.equal(lacksZones([zoned, node('b')]), true);
  assert.equal(
    lacksZones([zoned, node('b', { isDown: true, taint: 'node.kubernetes.io/unreachable' })]),
    true,
  );
  for (const taint of [CONTROL_PLANE, 'node.cloudprovider.kubernetes.io/uninitialized'])
    assert.equal(lacksZones([zoned, node('b', { taint })]), false, taint);
});

test('a component whose pods all share a node is named, with the free nodes and what to do', () => {
  assert.deepEqual(
    sharedNodes([...pods('web', 'aa'), ...pods('router', 'bb'), ...pods('ledger', 'ab')], NODES),
    [
      'router: all 2 pods run on node b and would fail together, while a and c have none. To move one: kubectl delete pod shop-router-1 --namespace team',
      'web: all 2 pods run on node a and would fail together, while b and c have none. To spread them: holdfast restart web',
    ],
  );
  for (const nodes of ['a', 'ab', 'aab']) assert.deepEqual(sharedNodes(pods('web', nodes), NODES), [], nodes);
  assert.deepEqual(sharedNodes(pods('migrations', 'aa'), NODES), []);
});

test('any two database servers on one node are named, when a node has none', () => {
  const [warning = ''] = sharedNodes(pods('database', 'aba'), NODES) ?? [];
  assert.match(warning, /^database: shop-database-0 and shop-database-2 run on node a .* c has none/);
  assert.deepEqual(sharedNodes(pods('database', 'aba'), NODES.slice(0, 2)), []);
});

test('there is no warning without another node that takes pods', () => {
  const together = pods('web', 'aa');
  assert.equal(sharedNodes(together, [node('a')]), undefined);
  assert.equal(sharedNodes(together, [node('a'), node('b', { taint: CONTROL_PLANE })]), undefined);
  for (const facts of [{ isDown: true }, { unschedulable: true }] as const) {
    assert.deepEqual(sharedNodes(together, [node('a'), node('b', facts)]), []);
    assert.notEqual(nodeSummary(node('b', facts)), nodeSummary(node('b')), 'its return starts a reconcile');
  }
});

test('terminating pods and those on a dead node do not count, and a rollout is judged when it is over', () => {
  const together = pods('web', 'aa');
  const terminating = pods('web', 'b', { deletionTimestamp: '2026-01-01T00:00:00Z' });
  assert.equal(sharedNodes([...together, ...terminating], NODES)?.length, 1);
  assert.equal(sharedNodes(pods('web', 'aad'), [...NODES, node('d', { isDown: true })])?.length, 1);
  const surge = pods('web', 'a', { labels: { 'pod-template-hash': 'new' } });
  assert.deepEqual(sharedNodes([...pods('web', 'a'), ...surge], NODES), []);
});

test('a node that the pods may not use is not suggested', () => {
  const nodes = [node('a', { zone: 'one' }), node('b', { zone: 'two' }), node('c', { zone: 'one' })];
  const placed = (spec: object): Pod[] =>
    pods('web', 'aa').map((pod) => ({ ...pod, spec: { ...pod.spec, ...spec } }));
  const inZone = placed({ nodeSelector: { 'topology.kubernetes.io/zone': 'one' } });
  assert.match(sharedNodes(inZone, nodes)?.join() ?? '', /while c has none/);
  assert.deepEqual(sharedNodes(inZone, nodes.slice(0, 2)), []);
  assert.deepEqual(sharedNodes(placed({ affinity: { nodeAffinity: {} } }), nodes), []);
});

test('database servers that share a zone are named while another zone has none', () => {
  const nodes = [node('a', { zone: 'x' }), node('b', { zone: 'x' }), node('c', { zone: 'y' })];
  assert.deepEqual(sharedNodes(pods('database', 'abc'), nodes), []);
  assert.deepEqual(
    sharedNodes(pods('database', 'abc'), [...nodes, node('d', { zone: 'z', taint: 'gpu' })]),
    [],
  );
  assert.match(
    String(sharedNodes(pods('database', 'abc'), [...nodes, node('d', { zone: 'z' })])),
    /^database: \S+ and \S+ run in zone x and would fail together, while z has none/,
  );
  assert.deepEqual(sharedNodes(pods('router', 'ab'), nodes), []);
});
