/** A failover while the API server is slow. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { changeOnAdmission } from '../../support/admission.ts';
import { CONTROLLER_NAMESPACE } from '../../support/holdfast.ts';
import type { NodeLoss } from '../../support/node-loss.ts';
import { READY_WITHIN } from '../../support/test-app.ts';
import { healthyExample } from './installations.ts';

export function slowApiServer(): void {
  let loss: NodeLoss;
  beforeEach(async () => {
    loss = await healthyExample();
  });

  it('names an API server that takes 3 s for each write, and fails over with it', async (t) => {
    const node = await loss.nodeOf('primary');
    await using users = await loss.users(node);
    {
      await using faults = new AsyncDisposableStack();
      const rules = [
        {
          operations: ['UPDATE'],
          apiGroups: ['', 'coordination.k8s.io'],
          apiVersions: ['*'],
          resources: ['configmaps', 'leases', 'pods/status'],
        },
      ];
      for (const namespace of [loss.app.namespace, CONTROLLER_NAMESPACE])
        faults.use(
          await changeOnAdmission(loss.holdfast, {
            name: `slow-${namespace}`,
            namespace,
            rules,
            change: (object) => delay(3_000, object),
          }),
        );
      await loss.untilStatus('status names the API server', (text) =>
        text.includes('the API server takes 3 s for a write'),
      );
      await loss.app.until('the lease reports it', READY_WITHIN, async () =>
        (await loss.cli.run('database', 'status')).stdout.includes('Each write of the lease takes 3 s'),
      );
      assert.deepEqual([users.failed, users.writer.refused], [[], []]);
      const began = Date.now();
      faults.use(await loss.lose(node, 'off'));
      await users.untilServed();
      t.diagnostic(`failing for ${JSON.stringify(users.failingFor(began))}`);
    }
    await loss.untilStatus('status no longer names it', (text) => !text.includes('the API server takes'));
    await loss.untilWhole();
    assert.deepEqual(await loss.lostPayments(users), []);
  });
}
