/** A lost node under a stateful service whose sessions have no replicas. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import type { NodeLoss } from '../../support/node-loss.ts';
import { healthyExample } from './installations.ts';
import { loseNodeOf } from './outages.ts';

export function withoutHandoff(resources: AsyncDisposableStack): void {
  let loss: NodeLoss;
  beforeEach(async () => {
    loss = await healthyExample();
  });

  it("without handoff, gives only the node's own users a new session", async (t) => {
    resources.use(loss.app.keepSpec());
    await loss.app.apply(({ services }) => {
      Object.assign(services.login.stateful, { handoff: false, drain: '1s', nodeTimeout: '12s' });
    });
    await loss.app.quiet();
    const node = await loss.nodeOf('login');
    const there = (await loss.app.pods('login')).filter(({ spec }) => spec.nodeName === node);
    const { lost } = await loseNodeOf(t, 'login', 'off');
    assert.deepEqual(
      [...new Set(lost.map(({ instance }) => instance))],
      there.map(({ metadata }) => metadata.name),
    );
  });
}
