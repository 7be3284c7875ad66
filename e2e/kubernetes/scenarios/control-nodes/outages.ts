/** Freezes and switches off nodes, and with them a part of the control plane. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import type { NodeLoss } from '../../support/node-loss.ts';
import { healthyExample } from './installations.ts';

export function outages(): void {
  let loss: NodeLoss;
  beforeEach(async () => {
    loss = await healthyExample();
  });

  for (const [hasLeader, fault] of [
    [false, 'frozen'],
    [false, 'off'],
    [true, 'off'],
  ] as const)
    it(`serves everybody before Kubernetes has noticed a node that is ${fault}, ${hasLeader ? 'with' : 'without'} the control plane's leader`, async (t) => {
      const leaders = await loss.holdfast.cluster.leaders();
      // A node that has just returned has only its database pod, which does not show that the whole node is frozen.
      const byLoad = [...(await loss.roles())].toSorted(([, a], [, b]) => b.length - a.length);
      const [node] = byLoad.find(([name]) => leaders.includes(name) === hasLeader) ?? assert.fail();
      await using users = await loss.users(node, { fault });
      const began = Date.now();
      {
        await using outage = new AsyncDisposableStack();
        outage.use(await loss.lose(node, fault));
        await loss.untilWithdrawn(node);
        await users.untilServed();
        assert.equal(await loss.isNoticedByKubernetes(node), false);
        await loss.untilReplaced(node);
        t.diagnostic(`failing for ${JSON.stringify(users.failingFor(began))}`);
      }
      await loss.untilWhole();
      assert.deepEqual([users.lost, await loss.lostPayments(users)], [[], []]);
    });
}
