/** Adds servers to an App's database and changes `writers`, while clients write. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import { PORTS } from '../../src/platform/kubernetes/objects/names.ts';
import type { AddressWriters } from './support/address-writers.ts';
import { startHoldfast } from './support/holdfast.ts';
import { ReplicatedApp, type DatabaseSpec } from './support/replicated-app.ts';

describe("an App's database", () => {
  const resources = new AsyncDisposableStack();
  let app: ReplicatedApp;
  let writers: AddressWriters;

  before(async () => {
    app = resources.use(await ReplicatedApp.start(resources.use(await startHoldfast())));
    await app.apply({ topology: 'replication', instances: 2 });
    await app.ready();
    await app.well(2);
    writers = resources.use(await app.writers('notes'));
  });
  after(() => resources.disposeAsync());

  /** The write pause is reported, but not asserted, because all nodes share this machine's CPUs. */
  async function change(
    t: TestContext,
    spec: DatabaseSpec,
    reached: Readonly<Record<number, number>>,
  ): Promise<void> {
    await writers.goOn();
    const since = performance.now();
    await app.apply(spec);
    await app.ready();
    await app.well(Number(spec['instances']));
    for (const [port, count] of Object.entries(reached))
      await app.until(
        `port ${port} leads to ${count} servers`,
        async () => (await writers.across('@@hostname', Number(port))).length === count,
      );
    await writers.goOn();
    t.diagnostic(
      `it took ${Math.round(performance.now() - since)} ms, and writes paused for ${writers.longestPause(since)} ms`,
    );
    assert.deepEqual(await writers.contradictions(), []);
  }

  async function grow(...args: Parameters<typeof change>): Promise<void> {
    const uids = async (): Promise<unknown[]> => (await app.pods()).map(({ metadata }) => metadata.uid);
    const before = await uids();
    await change(...args);
    assert.deepEqual((await uids()).slice(0, before.length), before, 'no pod was replaced');
  }

  it('gets another replica, which serves reads', (t) =>
    grow(t, { topology: 'replication', instances: 3 }, { [PORTS.databaseReads]: 2 }));

  it('becomes a Galera cluster in which every server accepts writes', async (t) => {
    await change(
      t,
      { topology: 'galera', instances: 3, writers: 'all' },
      { [PORTS.database]: 3, [PORTS.databasePrimary]: 1 },
    );
    assert.match(await app.url(), /:3309\//);
  });

  it('goes back to one writer', (t) =>
    change(t, { topology: 'galera', instances: 3 }, { [PORTS.database]: 1 }));

  it('gets two more members, which serve reads', (t) =>
    grow(t, { topology: 'galera', instances: 5 }, { [PORTS.databaseReads]: 4 }));

  it('loses them again, and the others forget them', async (t) => {
    await change(t, { topology: 'galera', instances: 3 }, { [PORTS.databaseReads]: 2 });
    await app.until('the lease lists no added member', async () => (await app.lease()).members === null);
  });
});
