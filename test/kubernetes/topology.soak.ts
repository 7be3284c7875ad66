/**
 * Changes an App's database between all topologies through its spec alone, while clients write to its one address and
 * record each outcome. It needs a test cluster of its own. Each test continues from the previous one.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import { RESOURCE_TYPES } from '../../src/kube/kube-object.ts';
import { topologyOf } from '../../src/database/cluster/lease.ts';
import type { AddressWriters } from './support/address-writers.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { ReplicatedApp } from './support/replicated-app.ts';

const SERVERS = 3;

describe('the topology of a database', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: ReplicatedApp;
  let writers: AddressWriters;

  before(async () => {
    holdfast = resources.use(await startHoldfast({ nodes: SERVERS }));
    app = resources.use(await ReplicatedApp.start(holdfast));
    writers = resources.use(await app.writers());
    await writers.goOn();
  });
  after(() => resources.disposeAsync());

  /** The write pause is reported, but not asserted. */
  async function under(t: TestContext, change: () => Promise<void>): Promise<void> {
    const since = performance.now();
    await change();
    await writers.goOn();
    t.diagnostic(`writes waited for ${writers.longestPause(since)} ms at most`);
    assert.deepEqual(await writers.contradictions(), []);
  }

  async function becomes(topology: 'single' | 'replication' | 'galera'): Promise<void> {
    if (topology === 'single') {
      await app.apply({ topology });
      await app.ready();
      assert.deepEqual(
        (await app.pods()).map(({ metadata }) => metadata.name),
        ['ledger-database-0'],
      );
      return;
    }
    await app.apply({ topology, instances: SERVERS });
    await app.ready();
    assert.equal(topologyOf(await app.lease()), topology);
    await app.well(SERVERS);
  }

  it('changes from single to replication', (t) => under(t, () => becomes('replication')));
  it('changes from replication to galera', (t) => under(t, () => becomes('galera')));
  it('changes from galera to replication', (t) => under(t, () => becomes('replication')));

  it('changes from replication to single, whichever server is the primary', (t) =>
    under(t, async () => {
      if ((await app.lease()).primary === 'ledger-database-0') await app.verb('database', 'switchover');
      assert.notEqual((await app.lease()).primary, 'ledger-database-0');
      await becomes('single');
    }));

  it('changes from single to galera', (t) => under(t, () => becomes('galera')));
  it('changes from galera to single', (t) => under(t, () => becomes('single')));

  it('changes from replication to galera while servers are killed', (t) =>
    under(t, async () => {
      await becomes('replication');
      await app.apply({ topology: 'galera', instances: SERVERS });
      await app.until('the servers begin to form a cluster', async () => {
        return topologyOf(await app.lease()) === 'galera';
      });
      const pods = (await app.pods()).map(({ metadata }) => metadata);
      await Promise.all(
        pods.map((pod) => holdfast.client.remove(RESOURCE_TYPES.Pod, pod, { gracePeriodSeconds: 0 })),
      );
      await app.ready();
      await app.well(SERVERS);
    }));
});
