/** A replicated database that asks for more zones than the cluster has. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sharedCluster } from '../../support/journey.ts';
import { putIntoZones } from '../../support/zones.ts';
import { borrowSingleServer } from './installations.ts';

export function missingZone(resources: AsyncDisposableStack): void {
  it('a single database server keeps running while a third zone is missing', async (t) => {
    const database = await borrowSingleServer(resources);
    await putIntoZones(await sharedCluster.get(), resources);
    await using writers = await database.writers();
    const uid = async (): Promise<unknown> => (await database.pods())[0]?.metadata.uid;
    const single = await uid();
    await writers.outlast(t, async () => {
      await database.apply({ topology: 'replication', zones: 3 });
      await database.until('a new server reports its wait', () =>
        database.lease().then(
          ({ blocked }) => blocked !== null,
          () => false,
        ),
      );
      await assert.rejects(
        database.verb('wait', '--timeout', '5s'),
        /no server restarts until \S+ has a node/,
      );
      assert.equal(
        (await database.conditions()).find(({ type }) => type === 'DatabaseReady')?.status,
        'True',
      );
      assert.match(await database.verb('database', 'status').catch(String), /There is one server/);
      await database.become({ topology: 'single' });
    });
    assert.equal(await uid(), single);
  });
}
