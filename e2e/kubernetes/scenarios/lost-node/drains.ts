/** Drains the nodes under the example. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import { NODES, type NodeLoss } from '../../support/node-loss.ts';
import { READY_WITHIN } from '../../support/test-app.ts';
import { healthyExample } from './installations.ts';

export function drains(): void {
  let loss: NodeLoss;
  beforeEach(async () => {
    loss = await healthyExample();
  });

  it('fails no request while each node is drained in turn', async () => {
    const { cluster } = loss.holdfast;
    await using users = await loss.users('', { patience: READY_WITHIN });
    for (const node of NODES) {
      try {
        await cluster.kubectl(['drain', node, '--ignore-daemonsets', '--delete-emptydir-data']);
      } finally {
        await cluster.kubectl(['uncordon', node]);
      }
      await loss.untilWhole();
    }
    await users.untilServed();
    assert.deepEqual([users.failed, users.writer.refused, users.lost], [[], [], []]);
  });
}
