/** A node is lost in the middle of a release. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import type { NodeLoss } from '../../support/node-loss.ts';
import { READY_WITHIN } from '../../support/test-app.ts';
import { healthyExample } from './installations.ts';

export function release(resources: AsyncDisposableStack): void {
  let loss: NodeLoss;
  beforeEach(async () => {
    loss = await healthyExample();
  });

  it('completes a release during which a node is lost', async () => {
    const node = await loss.nodeOf('login');
    await using users = await loss.users(node);
    const before = await loss.stayingPods();
    resources.use(loss.app.keepSpec());
    await loss.app.apply(({ services }) => {
      for (const service of [services.login, services.community]) service.env['RELEASE'] = { value: '2' };
    });
    await loss.app.until('the release has begun', READY_WITHIN, async () =>
      (await loss.stayingPods()).some((name) => !before.includes(name)),
    );
    {
      await using outage = new AsyncDisposableStack();
      outage.use(await loss.lose(node, 'off'));
      await loss.untilReplaced(node);
      await users.untilServed();
    }
    await loss.untilWhole();
    const instances = [...(await loss.app.pods('login')), ...(await loss.app.pods('community'))];
    assert.deepEqual(
      [instances.filter(({ metadata }) => before.includes(metadata.name)), await loss.lostPayments(users)],
      [[], []],
    );
  });
}
