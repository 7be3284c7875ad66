/** Three nodes in two zones. */
import type { TestCluster } from './cluster.ts';

const LABEL = 'topology.kubernetes.io/zone';
export const ZONES: Readonly<Record<string, string>> = { node1: 'a', node2: 'a', node3: 'b' };

/** Labels the nodes until `resources` is disposed. */
export async function putIntoZones(cluster: TestCluster, resources: AsyncDisposableStack): Promise<void> {
  resources.defer(async () => {
    await cluster.kubectl(['label', 'nodes', '--all', `${LABEL}-`]);
  });
  for (const [node, zone] of Object.entries(ZONES))
    await cluster.kubectl(['label', 'node', node, `${LABEL}=${zone}`]);
}
