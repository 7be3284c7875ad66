/** What must not be taken for a lost node. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import type { NodeLoss } from '../../support/node-loss.ts';
import { isReady } from '../../support/test-app.ts';
import { healthyExample } from './installations.ts';

export function falseAlarms(): void {
  let loss: NodeLoss;
  beforeEach(async () => {
    loss = await healthyExample();
  });

  it('withdraws nothing while the API server is down', async () => {
    const readySince = async (): Promise<unknown[]> =>
      (await loss.app.pods())
        .filter(isReady)
        .map(({ metadata, status }) => [
          metadata.uid,
          status?.conditions?.find(({ type }) => type === 'Ready'),
        ]);
    const before = await readySince();
    await using users = await loss.users();
    await loss.holdfast.cluster.stopApiServer();
    try {
      for (let count = 0; count < 4; count += 1) await users.untilServed();
    } finally {
      await loss.holdfast.cluster.startApiServer();
    }
    await loss.untilWhole();
    assert.deepEqual([await readySince(), users.failed, users.lost], [before, [], []]);
  });

  it('replaces nothing while the cluster is overloaded', async () => {
    // A pod that an earlier test has replaced may still be terminating.
    const pods = async (): Promise<unknown[]> =>
      (await loss.app.pods()).flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : [metadata.uid]));
    const before = await pods();
    // Every node has a database pod.
    const loops = 'for n in $(seq 30); do timeout 30 sh -c "while :; do :; done" & done; wait';
    const servers = (await loss.app.pods('database')).map(({ metadata }) => metadata.name);
    await Promise.all(servers.map((name) => loss.app.kubectl('exec', name, '--', 'sh', '-c', loops)));
    await loss.untilWhole();
    assert.deepEqual(await pods(), before);
  });
}
